package kafkawire

// A DescribeGroupsRequest (API key 15, v0 to v6) asks the coordinator for the state and the members of classic groups.
//
//	Groups                       []string
//	IncludeAuthorizedOperations  bool      v3 and later; encoded as false, skipped when decoding
//	tagged fields                          v5 and later
//
// The request uses header v1 in versions 0 to 4, and header v2 in versions 5 and later.
//
// Source: DescribeGroupsRequest.json; KIP-430 (v3), KIP-345 (v4), KIP-1043 (v6).
type DescribeGroupsRequest struct {
	GroupIDs []string
}

// APIKey returns [APIKeyDescribeGroups].
func (*DescribeGroupsRequest) APIKey() APIKey { return APIKeyDescribeGroups }

func (m *DescribeGroupsRequest) fields(c *codec) {
	c.strings("Groups", &m.GroupIDs)
	if c.version >= 3 {
		c.unusedBool("IncludeAuthorizedOperations", false)
	}
}

// Encode implements [Request]. It appends the body in version v to dst.
func (m *DescribeGroupsRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "DescribeGroupsRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode implements [Request]. It fills m from src, a body in version v.
func (m *DescribeGroupsRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "DescribeGroupsRequest", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
