package kafkawire

// A DescribeLogDirsRequest (key 35, v0 to v5) lists all partitions that the receiving broker
// stores. Unlike Metadata, it ignores the ACLs of topics. Kafka 4.0 removed v0.
//
//	Topics         nullable []Topic  always null, which selects all topics
//	tagged fields                    v2 and later
//
// Request header v1 for v0 and v1, v2 for v2 and later.
//
// Source: DescribeLogDirsRequest.json; KIP-113.
type DescribeLogDirsRequest struct{}

// APIKey returns [APIKeyDescribeLogDirs].
func (*DescribeLogDirsRequest) APIKey() APIKey { return APIKeyDescribeLogDirs }

func (m *DescribeLogDirsRequest) fields(c *codec) {
	c.nullArray("Topics")
}

// Encode appends the body; see [Request].
func (m *DescribeLogDirsRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "DescribeLogDirsRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode fills the message from a body; see [Request].
func (m *DescribeLogDirsRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "DescribeLogDirsRequest", m.APIKey(), v)
	var d DescribeLogDirsRequest
	d.fields(&c)
	return decoded(m, d, c.end())
}
