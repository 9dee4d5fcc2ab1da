package kafkawire

// A DescribeGroupsResponse (API key 15, v0 to v6) describes each requested group.
//
//	ThrottleTimeMs  int32    v1 and later
//	Groups          []Group  see the fields method below for the layout
//	tagged fields            v5 and later
//
// The response uses header v0 in versions 0 to 4, and header v1 in versions 5 and later.
//
// Source: DescribeGroupsResponse.json; KIP-430 (v3), KIP-345 (v4), KIP-1043 (v6).
type DescribeGroupsResponse struct {
	ThrottleTime
	Groups []DescribedGroup
}

// APIKey returns [APIKeyDescribeGroups].
func (*DescribeGroupsResponse) APIKey() APIKey { return APIKeyDescribeGroups }

func (m *DescribeGroupsResponse) fields(c *codec) {
	var s assignmentCodec
	if c.version >= 1 {
		c.int32("ThrottleTimeMs", &m.ThrottleMillis)
	}

	s.groupArray(c, &m.Groups, func(g *DescribedGroup) {
		c.errorCode(&g.ErrorCode)
		if c.version >= 6 {
			c.unusedNullableString("ErrorMessage")
		}
		c.string("GroupId", &g.ID)
		c.string("GroupState", &g.State)
		c.string("ProtocolType", &g.ProtocolType)
		s.unreadable = g.ProtocolType != "consumer"
		c.string("ProtocolData", &g.Assignor)

		s.memberArray(c, g, func(member *GroupMember) {
			c.string("MemberId", &member.MemberID)
			if c.version >= 4 {
				c.nullableString("GroupInstanceId", &member.InstanceID)
			}
			c.string("ClientId", &member.ClientID)
			c.string("ClientHost", &member.ClientHost)
			s.classicSubscription(c, "MemberMetadata")
			s.classicAssignment(c, "MemberAssignment")
		})

		if c.version >= 3 {
			c.unusedInt32("AuthorizedOperations", operationsNotAsked)
		}
	})
}

// Decode implements [Response]. It fills m from src, a body in version v.
func (m *DescribeGroupsResponse) Decode(src []byte, v Version) error {
	c := decoder(src, "DescribeGroupsResponse", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
