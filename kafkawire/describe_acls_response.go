package kafkawire

// A DescribeACLsResponse (API key 29, v0 to v3) shows whether the broker has an authorizer.
//
//	ThrottleTimeMs  int32
//	ErrorCode       int16
//	ErrorMessage    nullable string
//	Resources       []Resource       must be empty: see [DescribeACLsRequest]
//	tagged fields                    v2 and later
//
// The response uses header v0 in versions 0 and 1, and header v1 in versions 2 and 3.
//
// Source: DescribeAclsResponse.json; KIP-140.
type DescribeACLsResponse struct {
	ThrottleTime
	// ErrorCode is SECURITY_DISABLED if the broker has no authorizer. NONE and
	// CLUSTER_AUTHORIZATION_FAILED both mean that it has one.
	ErrorCode    ErrorCode
	ErrorMessage string // "" stands for null on the wire
}

// APIKey returns [APIKeyDescribeACLs].
func (*DescribeACLsResponse) APIKey() APIKey { return APIKeyDescribeACLs }

func (m *DescribeACLsResponse) fields(c *codec) {
	c.int32("ThrottleTimeMs", &m.ThrottleMillis)
	c.errorCode(&m.ErrorCode)
	c.nullableString("ErrorMessage", &m.ErrorMessage)
	c.emptyArray("Resources")
}

// Decode implements [Response]. It fills m from src, a body in version v.
func (m *DescribeACLsResponse) Decode(src []byte, v Version) error {
	c := decoder(src, "DescribeACLsResponse", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
