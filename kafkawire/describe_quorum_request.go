package kafkawire

// A DescribeQuorumRequest (API key 55, v0 to v2) asks for the state of the KRaft controller quorum. A broker forwards
// the request to the active controller. Brokers that use ZooKeeper don't offer this API.
//
//	Topics              []Topic      exactly one
//	  TopicName         string       encoded as __cluster_metadata, skipped when decoding
//	  Partitions        []Partition  exactly one
//	    PartitionIndex  int32        encoded as 0, skipped when decoding
//	    tagged fields
//	  tagged fields
//	tagged fields
//
// The request always uses header v2.
//
// Source: DescribeQuorumRequest.json; KIP-595, KIP-836 (v1), KIP-853 (v2).
type DescribeQuorumRequest struct{}

// These name the partition of the metadata log, which the controller quorum replicates.
const (
	quorumTopic     = "__cluster_metadata"
	quorumPartition = 0
)

// APIKey returns [APIKeyDescribeQuorum].
func (*DescribeQuorumRequest) APIKey() APIKey { return APIKeyDescribeQuorum }

func (m *DescribeQuorumRequest) fields(c *codec) {
	c.oneStruct("Topics", func() {
		c.unusedString("TopicName", quorumTopic)
		c.oneStruct("Partitions", func() { c.unusedInt32("PartitionIndex", quorumPartition) })
	})
}

// Encode implements [Request]. It appends the body in version v to dst.
func (m *DescribeQuorumRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "DescribeQuorumRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode implements [Request]. It fills m from src, a body in version v.
func (m *DescribeQuorumRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "DescribeQuorumRequest", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
