package kafkawire

// A StreamsGroupDescribeResponse (API key 89, v0 and v1) describes each requested group.
//
//	ThrottleTimeMs  int32
//	Groups          []Group  see the fields method below for the layout
//	tagged fields
//
// The response always uses header v1.
//
// Source: StreamsGroupDescribeResponse.json; KIP-1071, KIP-1331 and KIP-1357 (v1).
type StreamsGroupDescribeResponse struct {
	ThrottleTime
	Groups []DescribedGroup
}

// APIKey returns [APIKeyStreamsGroupDescribe].
func (*StreamsGroupDescribeResponse) APIKey() APIKey { return APIKeyStreamsGroupDescribe }

func (m *StreamsGroupDescribeResponse) fields(c *codec) {
	var s assignmentCodec
	c.int32("ThrottleTimeMs", &m.ThrottleMillis)
	s.groupArray(c, &m.Groups, func(g *DescribedGroup) {
		c.errorCode(&g.ErrorCode)
		c.unusedNullableString("ErrorMessage")
		c.string("GroupId", &g.ID)
		c.string("GroupState", &g.State)
		c.unusedInt32("GroupEpoch", 0)
		c.int32("AssignmentEpoch", &s.Epoch)
		c.nullableStruct("Topology", len(s.Topics) > 0, func() { streamsTopology(c, &s) })
		s.memberArray(c, g, func(member *GroupMember) { streamsMember(c, &s, member) })
		c.unusedInt32("AuthorizedOperations", operationsNotAsked)
		if c.version >= 1 {
			c.nullableStruct("TopologyDescription", false, func() { streamsDescription(c) })
			c.unusedInt8("TopologyDescriptionStatus", 0)
			c.nullableString("AssignorName", &g.Assignor)
		}
	})
}

// Decode implements [Response]. It fills m from src, a body in version v.
func (m *StreamsGroupDescribeResponse) Decode(src []byte, v Version) error {
	c := decoder(src, "StreamsGroupDescribeResponse", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}

// streamsTopology encodes or decodes the topology of a streams group. A decoder keeps only the topic names, and an
// encoder puts all topics into one subtopology.
func streamsTopology(c *codec, s *assignmentCodec) {
	c.unusedInt32("Epoch", 0)
	if c.skipNull("Subtopologies", 1) {
		return
	}
	c.summedStructs("Subtopologies", 1, 1, func() {
		c.unusedString("SubtopologyId", "0")
		s.topicNames(c, "SourceTopics")
		c.unusedStrings("RepartitionSinkTopics")
		streamsTopics(c, s, "StateChangelogTopics", nil)
		streamsTopics(c, s, "RepartitionSourceTopics", s.InternalTopics)
	})
}

func streamsMember(c *codec, s *assignmentCodec, member *GroupMember) {
	c.string("MemberId", &member.MemberID)
	c.int32("MemberEpoch", &s.member.Epoch)
	c.nullableString("InstanceId", &member.InstanceID)
	c.unusedNullableString("RackId")
	c.string("ClientId", &member.ClientID)
	c.string("ClientHost", &member.ClientHost)
	c.unusedInt32("TopologyEpoch", 0)
	c.unusedString("ProcessId", "")
	c.nullableStruct("UserEndpoint", false, func() {
		c.unusedString("Host", "")
		c.unusedInt16("Port")
	})
	streamsKeyValues(c, "ClientTags")
	streamsTaskOffsets(c, "TaskOffsets")
	streamsTaskOffsets(c, "TaskEndOffsets")
	streamsAssignment(c, s, &s.member.Partitions) // the wire field "Assignment"
	streamsAssignment(c, s, &s.member.Target)     // the wire field "TargetAssignment"
	c.unusedBool("IsClassic", false)
}

// streamsAssignment encodes or decodes a member's current or target assignment. Only the number of active tasks is kept,
// in *count.
func streamsAssignment(c *codec, s *assignmentCodec, count *int32) {
	c.summedStructs("ActiveTasks", minTopic, oneIf(*count > 0), func() {
		c.unusedString("SubtopologyId", s.firstTopic())
		partitionArray(c, count, 0, nil)
	})
	streamsTasks(c, "StandbyTasks")
	streamsTasks(c, "WarmupTasks")
	c.tags()
}

// streamsTopics encodes or decodes an array of repartition or changelog topics. A decoder adds their names to
// s.InternalTopics, and an encoder writes the given names.
func streamsTopics(c *codec, s *assignmentCodec, field string, names []string) {
	c.summedStructs(field, 1, len(names), func() {
		if c.decoding {
			s.addInternalTopic(c.r.stringView("Name"))
		} else {
			c.unusedString("Name", names[0])
			names = names[1:]
		}

		c.unusedInt32("Partitions", 0)
		c.unusedInt16("ReplicationFactor")
		streamsKeyValues(c, "TopicConfigs")
	})
}

func streamsKeyValues(c *codec, field string) {
	c.unusedStructs(field, func() {
		c.unusedString("Key", "")
		c.unusedString("Value", "")
	})
}

func streamsTaskOffsets(c *codec, field string) {
	c.unusedStructs(field, func() {
		c.unusedString("SubtopologyId", "")
		c.unusedInt32("Partition", 0)
		c.unusedInt64("Offset", 0)
	})
}

func streamsTasks(c *codec, field string) {
	c.unusedStructs(field, func() {
		c.unusedString("SubtopologyId", "")
		c.unusedInt32s("Partitions")
	})
}

func streamsDescription(c *codec) {
	c.unusedStructs("Subtopologies", func() {
		c.unusedString("SubtopologyId", "")
		c.unusedStructs("Nodes", func() { streamsNode(c) })
	})
	c.unusedStructs("GlobalStores", func() {
		streamsNode(c) // the wire field "Source"
		c.tags()
		streamsNode(c) // the wire field "Processor"
		c.tags()
	})
}

func streamsNode(c *codec) {
	c.unusedString("Name", "")
	c.unusedInt8("NodeType", 0)
	c.unusedStrings("SourceTopics")
	c.unusedNullableString("SinkTopic")
	c.unusedStrings("Stores")
	c.unusedStrings("Successors")
}
