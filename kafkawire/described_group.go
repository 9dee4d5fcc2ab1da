package kafkawire

// A DescribedGroup is one group in a [DescribeGroupsResponse], [ConsumerGroupDescribeResponse],
// [ShareGroupDescribeResponse] or [StreamsGroupDescribeResponse].
type DescribedGroup struct {
	// ErrorCode is GROUP_ID_NOT_FOUND if the group does not exist or has another type.
	// DescribeGroups below v6 returns NONE and the state "Dead" instead.
	ErrorCode ErrorCode
	ID        string
	State     string // such as "Stable"
	// ProtocolType is as in [ListedGroup]. Only DescribeGroups has it.
	ProtocolType string
	Members      []GroupMember
	// Assignment is nil if the group has no members. For a classic group, it is also nil unless the members
	// are consumers and the group is stable.
	Assignment *GroupAssignment
	// Assignor is the name of the assignor in use, such as "range". A classic group has it only while it is stable, and
	// StreamsGroupDescribe only from v1 on.
	Assignor string
}

// A GroupMember is one member of a [DescribedGroup].
type GroupMember struct {
	MemberID string
	// InstanceID is the group.instance.id of a static member, or "". ShareGroupDescribe
	// lacks it, and so does DescribeGroups below v4.
	InstanceID string
	ClientID   string
	ClientHost string // such as "/10.0.0.7"
}

// The smallest sizes in any of the four responses, in bytes: those of DescribeGroups v5.
const (
	minDescribedGroup = 2 + 1 + 1 + 1 + 1 + 1 + 4 + 1
	minGroupMember    = 1 + 1 + 1 + 1 + 1 + 1 + 1
)

// groups handles the array Groups of the four responses. During each call of fields, s has the assignment of
// that group.
func (s *summer) groups(c *codec, list *[]DescribedGroup, fields func(*DescribedGroup)) {
	// One copy of the whole message would include the members' metadata and assignments, which can be large.
	c.r.sparse = true
	structs(c, "Groups", minDescribedGroup, list, func(g *DescribedGroup) {
		if c.checking() {
			g.check(&c.check)
		}
		s.start(g.Assignment)
		fields(g)
		if c.decoding {
			g.Assignment = s.result()
		}
	})
}

// members handles the array Members of a group. During each call of fields, s.member has the sums of that member.
func (s *summer) members(c *codec, g *DescribedGroup, fields func(*GroupMember)) {
	i := 0
	sharedStructs(c, "Members", minGroupMember, &g.Members, &s.memberLists, func(member *GroupMember) {
		if c.decoding && i == 0 {
			s.Members = make([]MemberAssignment, len(g.Members))
		}
		s.startMember(i)
		fields(member)
		if c.decoding {
			s.Members[i] = s.member
		}
		i++
	})
}

// check makes all four responses refuse the same strings, although each response omits some of them.
func (g *DescribedGroup) check(c *checker) {
	c.string("GroupId", g.ID)
	c.string("GroupState", g.State)
	c.string("ProtocolType", g.ProtocolType)
	c.string("AssignorName", g.Assignor)
	if a := g.Assignment; a != nil {
		for _, name := range a.InternalTopics {
			c.string("Name", name)
		}
		for _, topic := range a.Topics {
			c.string("SubscribedTopicNames", topic.Name)
		}
		c.string("SubscribedTopicRegex", a.Pattern)
	}
	for _, m := range g.Members {
		c.string("MemberId", m.MemberID)
		c.string("InstanceId", m.InstanceID)
		c.string("ClientId", m.ClientID)
		c.string("ClientHost", m.ClientHost)
	}
}
