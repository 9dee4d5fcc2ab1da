package kafkawire

// A StreamsGroupDescribeRequest (API key 89, v0 and v1) asks the coordinator for the state and the members of streams
// groups.
//
//	GroupIds                     []string
//	IncludeAuthorizedOperations  bool      encoded as false, skipped when decoding
//	IncludeTopologyDescription   bool      v1 and later; encoded as false, skipped when decoding
//	tagged fields
//
// The request always uses header v2.
//
// Source: StreamsGroupDescribeRequest.json; KIP-1071, KIP-1331 (v1).
type StreamsGroupDescribeRequest struct {
	GroupIDs []string
}

// APIKey returns [APIKeyStreamsGroupDescribe].
func (*StreamsGroupDescribeRequest) APIKey() APIKey { return APIKeyStreamsGroupDescribe }

func (m *StreamsGroupDescribeRequest) fields(c *codec) {
	c.strings("GroupIds", &m.GroupIDs)
	c.unusedBool("IncludeAuthorizedOperations", false)
	if c.version >= 1 {
		c.unusedBool("IncludeTopologyDescription", false)
	}
}

// Encode implements [Request]. It appends the body in version v to dst.
func (m *StreamsGroupDescribeRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "StreamsGroupDescribeRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode implements [Request]. It fills m from src, a body in version v.
func (m *StreamsGroupDescribeRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "StreamsGroupDescribeRequest", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
