package kafkawire

// A DescribeLogDirsRequest (API key 35, v0 to v5) lists all partitions that the receiving broker stores. Unlike
// Metadata, it also lists topics that the caller has no permission to describe. Kafka 4.0 removed v0.
//
//	Topics         nullable []Topic  always null, which selects all topics
//	tagged fields                    v2 and later
//
// The request uses header v1 in versions 0 and 1, and header v2 in versions 2 and later.
//
// Source: DescribeLogDirsRequest.json; KIP-113.
type DescribeLogDirsRequest struct{}

// APIKey returns [APIKeyDescribeLogDirs].
func (*DescribeLogDirsRequest) APIKey() APIKey { return APIKeyDescribeLogDirs }

func (m *DescribeLogDirsRequest) fields(c *codec) {
	c.nullArray("Topics")
}

// Encode implements [Request]. It appends the body in version v to dst.
func (m *DescribeLogDirsRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "DescribeLogDirsRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode implements [Request]. It fills m from src, a body in version v.
func (m *DescribeLogDirsRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "DescribeLogDirsRequest", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
