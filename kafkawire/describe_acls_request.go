package kafkawire

// A DescribeACLsRequest (key 29, v0 to v3) shows whether the broker has an authorizer.
// It selects a group with an empty name, which no ACL can name, so the response lists
// no ACL.
//
//	ResourceTypeFilter  int8             written as GROUP, not read
//	ResourceNameFilter  nullable string  written as "", not read
//	PatternTypeFilter   int8             v1 and later; written as LITERAL, not read
//	PrincipalFilter     nullable string  written as null, not read
//	HostFilter          nullable string  written as null, not read
//	Operation           int8             written as ANY, not read
//	PermissionType      int8             written as ANY, not read
//	tagged fields                        v2 and later
//
// Request header v1 for v0 and v1, v2 for v2 and v3.
//
// Source: DescribeAclsRequest.json; KIP-140, KIP-290 (v1); Kafka's enums ResourceType,
// PatternType, AclOperation and AclPermissionType.
type DescribeACLsRequest struct{}

// Numbers of Kafka's enums that [DescribeACLsRequest] sends.
const (
	aclResourceGroup  = 3
	aclPatternLiteral = 3
	aclAny            = 1 // operations and permission types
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

// Encode appends the body; see [Request].
func (m *DescribeACLsRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "DescribeACLsRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode fills the message from a body; see [Request].
func (m *DescribeACLsRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "DescribeACLsRequest", m.APIKey(), v)
	var d DescribeACLsRequest
	d.fields(&c)
	return decoded(m, d, c.end())
}
