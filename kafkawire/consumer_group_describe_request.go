package kafkawire

// A ConsumerGroupDescribeRequest (API key 69, v0 and v1) asks the coordinator for the state and the members of groups of
// the type "consumer".
//
//	GroupIds                     []string
//	IncludeAuthorizedOperations  bool      encoded as false, skipped when decoding
//	tagged fields
//
// The request always uses header v2.
//
// Source: ConsumerGroupDescribeRequest.json; KIP-848, KIP-1099 (v1).
type ConsumerGroupDescribeRequest struct {
	GroupIDs []string
}

// APIKey returns [APIKeyConsumerGroupDescribe].
func (*ConsumerGroupDescribeRequest) APIKey() APIKey { return APIKeyConsumerGroupDescribe }

func (m *ConsumerGroupDescribeRequest) fields(c *codec) {
	c.strings("GroupIds", &m.GroupIDs)
	c.unusedBool("IncludeAuthorizedOperations", false)
}

// Encode implements [Request]. It appends the body in version v to dst.
func (m *ConsumerGroupDescribeRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "ConsumerGroupDescribeRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode implements [Request]. It fills m from src, a body in version v.
func (m *ConsumerGroupDescribeRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "ConsumerGroupDescribeRequest", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
