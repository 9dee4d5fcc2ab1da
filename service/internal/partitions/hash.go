package partitions

import (
	"unicode/utf16"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// Topic returns the internal topic that stores the keys of a type, or "" for an
// unknown type.
func Topic(t kafkawire.KeyType) string {
	switch t {
	case kafkawire.KeyTypeGroup:
		return "__consumer_offsets"
	case kafkawire.KeyTypeTransaction:
		return "__transaction_state"
	case kafkawire.KeyTypeShare:
		return "__share_group_state"
	}
	return ""
}

// Of returns the partition of a key in a topic with count partitions. It returns -1
// if count is not positive, or if the type is SHARE and the key is malformed.
//
// Source: partitionFor in Kafka's GroupMetadataManager, TransactionStateManager and
// ShareCoordinatorService. The formula has not changed since Kafka 0.8.2.
func Of(t kafkawire.KeyType, key string, count int32) int32 {
	if count <= 0 {
		return -1
	}
	if t == kafkawire.KeyTypeShare {
		// Brokers parse the key and format it again, so a partition number such as 007 is hashed as 7.
		share, err := kafkawire.ParseSharePartition(key)
		if err != nil {
			return -1
		}
		key = share.String()
	}
	hash := javaHash(key)
	if hash < 0 {
		hash = -hash
	}
	if hash < 0 {
		hash = 0 // -2147483648 has no positive counterpart, and Kafka takes 0 for it
	}
	return hash % count
}

// javaHash returns Java's String.hashCode, which covers UTF-16 code units: a
// character beyond U+FFFF counts as two surrogates.
func javaHash(s string) int32 {
	var hash int32
	for _, r := range s {
		if r > 0xffff {
			high, low := utf16.EncodeRune(r)
			hash = 31*hash + high
			r = low
		}
		hash = 31*hash + r
	}
	return hash
}
