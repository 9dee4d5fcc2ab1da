package kafkawire

// A DescribeACLsRequest (API key 29, v0 to v3) is sent only to find out whether the broker has an authorizer. Its filter
// asks for the ACLs of the group whose name is "". No ACL can have that name, so the response lists no ACLs, and only
// its error code matters.
//
//	ResourceTypeFilter  int8             encoded as GROUP, skipped when decoding
//	ResourceNameFilter  nullable string  encoded as "", skipped when decoding
//	PatternTypeFilter   int8             v1 and later; encoded as LITERAL, skipped when decoding
//	PrincipalFilter     nullable string  encoded as null, skipped when decoding
//	HostFilter          nullable string  encoded as null, skipped when decoding
//	Operation           int8             encoded as ANY, skipped when decoding
//	PermissionType      int8             encoded as ANY, skipped when decoding
//	tagged fields                        v2 and later
//
// The request uses header v1 in versions 0 and 1, and header v2 in versions 2 and 3.
//
// Source: DescribeAclsRequest.json; KIP-140, KIP-290 (v1); Kafka's enums ResourceType,
// PatternType, AclOperation and AclPermissionType.
type DescribeACLsRequest struct{}

// These are the values of Kafka's ACL enums that [DescribeACLsRequest] sends.
const (
	aclResourceGroup  = 3
	aclPatternLiteral = 3
	aclAny            = 1 // ANY, both as an operation and as a permission type
)

// APIKey returns [APIKeyDescribeACLs].
func (*DescribeACLsRequest) APIKey() APIKey { return APIKeyDescribeACLs }

func (m *DescribeACLsRequest) fields(c *codec) {
	c.unusedInt8("ResourceTypeFilter", aclResourceGroup)
	c.lenientString("ResourceNameFilter", new(string))
	if c.version >= 1 {
		c.unusedInt8("PatternTypeFilter", aclPatternLiteral)
	}
	c.unusedNullableString("PrincipalFilter")
	c.unusedNullableString("HostFilter")
	c.unusedInt8("Operation", aclAny)
	c.unusedInt8("PermissionType", aclAny)
}

// Encode implements [Request]. It appends the body in version v to dst.
func (m *DescribeACLsRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "DescribeACLsRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode implements [Request]. It fills m from src, a body in version v.
func (m *DescribeACLsRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "DescribeACLsRequest", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
