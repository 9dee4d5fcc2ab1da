package kafkawire

// A DescribeQuorumRequest (key 55, v0 to v2) returns the state of the KRaft quorum. A broker
// forwards it to the active controller. Brokers that use ZooKeeper do not offer the API.
//
//	Topics              []Topic      exactly one
//	  TopicName         string       written as __cluster_metadata, not read
//	  Partitions        []Partition  exactly one
//	    PartitionIndex  int32        written as 0, not read
//	    tagged fields
//	  tagged fields
//	tagged fields
//
// Request header v2.
//
// Source: DescribeQuorumRequest.json; KIP-595, KIP-836 (v1), KIP-853 (v2).
type DescribeQuorumRequest struct{}

// The quorum replicates this partition.
const (
	quorumTopic     = "__cluster_metadata"
	quorumPartition = 0
)

// APIKey returns [APIKeyDescribeQuorum].
func (*DescribeQuorumRequest) APIKey() APIKey { return APIKeyDescribeQuorum }

// Encode appends the body; see [Request].
func (m *DescribeQuorumRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := checker{message: "DescribeQuorumRequest", version: v}
	if c.spoken(APIKeyDescribeQuorum); c.err != nil {
		return dst, c.err
	}
	w := writeBody(dst, APIKeyDescribeQuorum, v)
	w.array(1)
	w.string(quorumTopic)
	w.array(1)
	w.int32(quorumPartition)
	w.tags() // of the partition
	w.tags() // of the topic
	w.tags()
	return w.dst, nil
}

// Decode fills the message from a body; see [Request].
func (m *DescribeQuorumRequest) Decode(src []byte, v Version) error {
	r := reader{src: src, message: "DescribeQuorumRequest", version: v}
	r.body(APIKeyDescribeQuorum)
	r.one("Topics")
	r.enter("Topics")
	r.string("TopicName")
	r.one("Partitions")
	r.enter("Partitions")
	r.int32("PartitionIndex")
	r.tags()
	r.leave()
	r.tags()
	r.leave()
	r.tags()
	return decoded(m, DescribeQuorumRequest{}, r.end())
}
