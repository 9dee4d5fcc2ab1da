package kafkawire

// A ShareGroupDescribeResponse (API key 77, v0 and v1) describes each requested group.
//
//	ThrottleTimeMs  int32
//	Groups          []Group  see the fields method below for the layout
//	tagged fields
//
// The response always uses header v1.
//
// Source: ShareGroupDescribeResponse.json; KIP-932. Only Kafka 4.0 has v0.
type ShareGroupDescribeResponse struct {
	ThrottleTime
	Groups []DescribedGroup
}

// APIKey returns [APIKeyShareGroupDescribe].
func (*ShareGroupDescribeResponse) APIKey() APIKey { return APIKeyShareGroupDescribe }

func (m *ShareGroupDescribeResponse) fields(c *codec) {
	var s assignmentCodec
	c.int32("ThrottleTimeMs", &m.ThrottleMillis)

	s.groupArray(c, &m.Groups, func(g *DescribedGroup) {
		c.errorCode(&g.ErrorCode)
		c.unusedNullableString("ErrorMessage")
		c.string("GroupId", &g.ID)
		c.string("GroupState", &g.State)
		c.unusedInt32("GroupEpoch", 0)
		c.int32("AssignmentEpoch", &s.Epoch)
		c.string("AssignorName", &g.Assignor)

		s.memberArray(c, g, func(member *GroupMember) {
			c.string("MemberId", &member.MemberID)
			c.unusedNullableString("RackId")
			c.int32("MemberEpoch", &s.member.Epoch)
			c.string("ClientId", &member.ClientID)
			c.string("ClientHost", &member.ClientHost)
			s.topicNames(c, "SubscribedTopicNames")
			s.memberAssignment(c, &s.member.Partitions)
		})

		c.unusedInt32("AuthorizedOperations", operationsNotAsked)
	})
}

// Decode implements [Response]. It fills m from src, a body in version v.
func (m *ShareGroupDescribeResponse) Decode(src []byte, v Version) error {
	c := decoder(src, "ShareGroupDescribeResponse", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
