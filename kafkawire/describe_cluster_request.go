package kafkawire

// A DescribeClusterRequest (key 60, v0 to v2) lists the brokers of the cluster. Unlike
// Metadata, v2 can list fenced brokers, too: those that are registered, but do not run.
//
//	IncludeClusterAuthorizedOperations  bool  written as false, not read
//	EndpointType                        int8  v1 and later; written as brokers, not read
//	IncludeFencedBrokers                bool  v2; written as true, not read
//	tagged fields
//
// Request header v2.
//
// Source: DescribeClusterRequest.json; KIP-700, KIP-919 (v1), KIP-1073 (v2).
type DescribeClusterRequest struct{}

// endpointBrokers is the number of Kafka's endpoint type for brokers.
const endpointBrokers = 1

// APIKey returns [APIKeyDescribeCluster].
func (*DescribeClusterRequest) APIKey() APIKey { return APIKeyDescribeCluster }

func (m *DescribeClusterRequest) fields(c *codec) {
	c.unusedBool("IncludeClusterAuthorizedOperations", false)
	if c.version >= 1 {
		c.unusedInt8("EndpointType", endpointBrokers)
	}
	if c.version >= 2 {
		c.unusedBool("IncludeFencedBrokers", true)
	}
}

// Encode appends the body; see [Request].
func (m *DescribeClusterRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "DescribeClusterRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode fills the message from a body; see [Request].
func (m *DescribeClusterRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "DescribeClusterRequest", m.APIKey(), v)
	var d DescribeClusterRequest
	d.fields(&c)
	return decoded(m, d, c.end())
}
