package kafkawire

// A ShareGroupDescribeRequest (API key 77, v0 and v1) asks the coordinator for the state and the members of share
// groups.
//
//	GroupIds                     []string
//	IncludeAuthorizedOperations  bool      encoded as false, skipped when decoding
//	tagged fields
//
// The request always uses header v2.
//
// Source: ShareGroupDescribeRequest.json; KIP-932. Only Kafka 4.0 has v0.
type ShareGroupDescribeRequest struct {
	GroupIDs []string
}

// APIKey returns [APIKeyShareGroupDescribe].
func (*ShareGroupDescribeRequest) APIKey() APIKey { return APIKeyShareGroupDescribe }

func (m *ShareGroupDescribeRequest) fields(c *codec) {
	c.strings("GroupIds", &m.GroupIDs)
	c.unusedBool("IncludeAuthorizedOperations", false)
}

// Encode implements [Request]. It appends the body in version v to dst.
func (m *ShareGroupDescribeRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "ShareGroupDescribeRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode implements [Request]. It fills m from src, a body in version v.
func (m *ShareGroupDescribeRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "ShareGroupDescribeRequest", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
