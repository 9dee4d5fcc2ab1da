package kafkatest

// PartitionOf returns the partition of an internal topic to which Kafka assigns an ASCII key. It doesn't use the product's
// hash function, so that tests can check the product against it.
func PartitionOf(key string, partitions int) int {
	var hash int32 // Java's String.hashCode
	for _, char := range key {
		hash = 31*hash + char
	}
	abs := max(hash, -hash, 0) // like Kafka, use 0 for MinInt32, which can't be negated
	return int(abs) % partitions
}
