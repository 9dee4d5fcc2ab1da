package kafkawire

// A DescribeClusterRequest (API key 60, v0 to v2) lists the brokers of the cluster. Unlike Metadata, v2 can also list
// fenced brokers, which are registered with the controller but are down or not ready.
//
//	IncludeClusterAuthorizedOperations  bool  encoded as false, skipped when decoding
//	EndpointType                        int8  v1 and later; encoded as 1 (brokers), skipped when decoding
//	IncludeFencedBrokers                bool  v2; encoded as true, skipped when decoding
//	tagged fields
//
// The request always uses header v2.
//
// Source: DescribeClusterRequest.json; KIP-700, KIP-919 (v1), KIP-1073 (v2).
type DescribeClusterRequest struct{}

// endpointBrokers is the value of EndpointType that selects brokers rather than controllers.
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

// Encode implements [Request]. It appends the body in version v to dst.
func (m *DescribeClusterRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "DescribeClusterRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode implements [Request]. It fills m from src, a body in version v.
func (m *DescribeClusterRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "DescribeClusterRequest", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
