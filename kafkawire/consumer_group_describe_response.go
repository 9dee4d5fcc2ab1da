package kafkawire

// A ConsumerGroupDescribeResponse (API key 69, v0 and v1) describes each requested group.
//
//	ThrottleTimeMs  int32
//	Groups          []Group  see the fields method below for the layout
//	tagged fields
//
// The response always uses header v1.
//
// Source: ConsumerGroupDescribeResponse.json; KIP-848, KIP-1099 (v1).
type ConsumerGroupDescribeResponse struct {
	ThrottleTime
	Groups []DescribedGroup
}

// APIKey returns [APIKeyConsumerGroupDescribe].
func (*ConsumerGroupDescribeResponse) APIKey() APIKey { return APIKeyConsumerGroupDescribe }

func (m *ConsumerGroupDescribeResponse) fields(c *codec) {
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
			c.nullableString("InstanceId", &member.InstanceID)
			c.unusedNullableString("RackId")
			c.int32("MemberEpoch", &s.member.Epoch)
			c.string("ClientId", &member.ClientID)
			c.string("ClientHost", &member.ClientHost)
			s.topicNames(c, "SubscribedTopicNames")
			s.pattern(c, "SubscribedTopicRegex")
			s.memberAssignment(c, &s.member.Partitions) // the wire field Assignment
			s.memberAssignment(c, &s.member.Target)     // the wire field TargetAssignment
			if c.version >= 1 {
				c.unusedInt8("MemberType", -1)
			}
		})

		c.unusedInt32("AuthorizedOperations", operationsNotAsked)
	})
}

// Decode implements [Response]. It fills m from src, a body in version v.
func (m *ConsumerGroupDescribeResponse) Decode(src []byte, v Version) error {
	c := decoder(src, "ConsumerGroupDescribeResponse", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
