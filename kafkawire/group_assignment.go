package kafkawire

import (
	"math"
	"slices"
)

// A GroupAssignment summarizes what the members of a [DescribedGroup] subscribe to, and what is assigned to them. The
// full lists grow with the number of members times the number of topics, so Decode keeps only this summary. Encoding,
// which test brokers use, generates subscriptions and assignments that match the summary.
type GroupAssignment struct {
	// Epoch is the epoch of the target assignment. A classic group has none.
	Epoch int32
	// Members has one element for each of [DescribedGroup.Members], at the same index.
	Members []MemberAssignment
	// Topics lists the topics that members subscribe to, and the topics in their current or target assignments. For a
	// streams group, it lists the source topics. The list is cut off at 100 topics, and MoreTopics is then true.
	Topics     []GroupTopic
	MoreTopics bool
	// Pattern is the regular expression of the first member that subscribes by pattern, or "". Only
	// ConsumerGroupDescribe reports it.
	Pattern string
	// SubscriptionsDiffer means that the members of a classic group don't all subscribe to the same topics.
	// Test brokers can set it to make EncodeResponse write such a group. The first member then subscribes to
	// Topics[0], and the other members to Topics[1:].
	SubscriptionsDiffer bool
	// Misassigned reports that a member of a classic group owns partitions of a topic without subscribing to that topic.
	// Decode checks only the topics in Topics, and encoding ignores Misassigned.
	Misassigned bool
	// Owned maps each topic to the partitions that the topic's subscribers own. For example, if two subscribers of "orders"
	// own partitions 2 and 0, Owned["orders"] is [0, 2]. The lists are sorted, without duplicates. A topic has an entry if
	// it is in Topics and has a subscriber. Decode fills Owned only for a classic group. Encoding ignores Owned: when it
	// writes the members' assignments, it generates consecutive partition numbers instead.
	Owned map[string][]int32
	// InternalTopics lists up to 100 repartition and changelog topics of a streams group. MoreInternalTopics reports
	// that the group has more than that.
	InternalTopics     []string
	MoreInternalTopics bool
}

// A MemberAssignment counts the partitions of a member. In a streams group, it counts the active tasks.
type MemberAssignment struct {
	// Epoch is the epoch of the last assignment that the member has accepted, or [EpochLeft] if it is a static member
	// that has left the group.
	Epoch int32
	// Partitions is the number of partitions that the member owns now. Some Kafka versions don't count the partitions
	// that the coordinator has told the member to give up.
	Partitions int32
	// Target is the number of partitions that the member will own after the rebalance. Classic groups and share groups
	// have no target.
	Target int32
}

// EpochLeft is the epoch of a static member that has left its group, and may return.
const EpochLeft = -2

// A GroupTopic is a topic of a [GroupAssignment].
type GroupTopic struct {
	Name string
	// Partitions is a lower bound for the topic's partition count, judging by the members' current and target assignments.
	// For example, it is 8 if the highest assigned partition is number 7. It is 0 in a streams group.
	Partitions int32
}

const maxGroupTopics = 100

// An assignmentCodec encodes or decodes the subscriptions and assignments of a group's members. The wire format lists
// them in full, but the Go struct keeps only a summary, a [GroupAssignment]. When decoding, the codec adds each member
// to the summary. When encoding for a test broker, it makes up subscriptions and assignments that match the summary. One
// assignmentCodec is reused for all groups of a response.
type assignmentCodec struct {
	GroupAssignment

	member          MemberAssignment // the current member's epoch and partition counts
	index           int              // the current member's position in the group
	subscribed      topicSet         // the topics that the current member subscribes to
	firstSubscribed topicSet         // the topics that the first member subscribes to
	unreadable      bool             // this classic group isn't made of consumers, or a member's data can't be decoded
	handedOut       int32            // how many partitions an encoder has given to a classic group's members so far
	positions       map[string]int   // maps a topic's name to its index in Topics
	memberLists     blocks[GroupMember]
}

// A topicSet is a subset of a group's topics. Element i is true if the set contains Topics[i].
type topicSet [maxGroupTopics]bool

// start resets s for the next group. The argument is the assignment to encode, or nil while decoding.
func (s *assignmentCodec) start(a *GroupAssignment) {
	s.GroupAssignment = GroupAssignment{}
	if a != nil {
		s.GroupAssignment = *a
	}
	s.unreadable = false
	s.handedOut = 0
	clear(s.positions)
}

// startMember prepares s to encode or decode member i of the group.
func (s *assignmentCodec) startMember(i int) {
	s.index = i
	s.subscribed = topicSet{}
	if i < len(s.Members) {
		s.member = s.Members[i]
		return
	}

	// The group's Assignment has no entry for this member, which can happen when a test broker encodes the group. Clear the
	// assignment data, so that the member is written without a subscription or partitions.
	s.GroupAssignment = GroupAssignment{}
	s.member = MemberAssignment{}
}

// result returns the decoded assignment. It returns nil if the group has no members, or if a member's subscription or
// assignment could not be read.
func (s *assignmentCodec) result() *GroupAssignment {
	if len(s.Members) == 0 || s.unreadable {
		return nil
	}

	for name, list := range s.Owned {
		s.Owned[name] = sortedUnique(list)
	}
	return new(s.GroupAssignment)
}

// findOrAddTopic returns the index of the named topic in s.Topics, and adds the topic first if it is new. If a new topic
// doesn't fit in the list, it sets s.MoreTopics and returns -1.
func (s *assignmentCodec) findOrAddTopic(name []byte) int {
	if n, known := s.positions[string(name)]; known {
		return n
	}
	if len(s.Topics) == maxGroupTopics {
		s.MoreTopics = true
		return -1
	}
	if s.positions == nil {
		s.positions = map[string]int{}
	}
	topic := GroupTopic{Name: string(name)}
	s.positions[topic.Name] = len(s.Topics)
	s.Topics = append(s.Topics, topic)
	return len(s.Topics) - 1
}

// addInternalTopic adds name to s.InternalTopics, unless it is already there. If the list already has maxGroupTopics
// names, it sets s.MoreInternalTopics instead.
func (s *assignmentCodec) addInternalTopic(name []byte) {
	switch {
	case slices.ContainsFunc(s.InternalTopics, func(known string) bool { return known == string(name) }):
	case len(s.InternalTopics) == maxGroupTopics:
		s.MoreInternalTopics = true
	default:
		s.InternalTopics = append(s.InternalTopics, string(name))
	}
}

// firstTopic returns the name of the group's first topic, or "". Encoding must name a topic for each assigned partition, but
// a [GroupAssignment] only counts each member's partitions. So it puts all partitions into the first topic.
func (s *assignmentCodec) firstTopic() string {
	if len(s.Topics) == 0 {
		return ""
	}
	return s.Topics[0].Name
}

// topicNames encodes or decodes an array of subscribed topic names. A decoder adds them to s.Topics and s.subscribed.
func (s *assignmentCodec) topicNames(c *codec, field string) {
	topics := s.Topics
	if split := min(1, len(topics)); s.SubscriptionsDiffer && s.index == 0 {
		topics = topics[:split]
	} else if s.SubscriptionsDiffer {
		topics = topics[split:]
	}
	for i := range c.length(field, c.r.minString(), len(topics)) {
		if !c.decoding {
			c.string(field, &topics[i].Name)
		} else if n := s.findOrAddTopic(c.r.stringView(field)); n >= 0 {
			s.subscribed[n] = true
		}
	}
}

// pattern encodes or decodes a member's topic subscription regex. If several members of a group have a regex, decoding
// keeps only the first one.
func (s *assignmentCodec) pattern(c *codec, field string) {
	if c.decoding && s.Pattern != "" {
		c.unusedNullableString(field)
		return
	}
	c.nullableString(field, &s.Pattern)
}

// memberAssignment encodes or decodes one member's current or target assignment, in a consumer group or a share group. A
// decoder adds the number of assigned partitions to *count. An encoder has only that count, so it writes *count
// placeholder partitions of the group's first topic.
func (s *assignmentCodec) memberAssignment(c *codec, count *int32) {
	c.summedStructs("TopicPartitions", minTopic, oneIf(*count > 0), func() {
		c.unusedUUID("TopicId")
		s.topicPartitions(c, count)
	})
	c.tags()
}

// topicPartitions encodes or decodes the name and the partitions of one topic in an assignment. A decoder returns the
// topic's index in s.Topics, or -1 if the topic has no partitions in this assignment or doesn't fit in s.Topics. An
// encoder always returns -1.
func (s *assignmentCodec) topicPartitions(c *codec, count *int32) int {
	n := -1
	if c.decoding {
		n = s.findOrAddTopic(c.r.stringView("TopicName"))
	} else {
		c.unusedString("TopicName", s.firstTopic())
	}

	var end int32
	if n >= 0 && s.Owned != nil && s.subscribed[n] {
		owned := s.Owned[s.Topics[n].Name]
		end = partitionArray(c, count, 0, &owned)
		s.Owned[s.Topics[n].Name] = owned
	} else {
		end = partitionArray(c, count, s.handedOut, nil)
	}

	if n < 0 || end == 0 {
		return -1
	}
	s.Topics[n].Partitions = max(s.Topics[n].Partitions, end)
	return n
}

// partitionArray encodes or decodes an array of partition numbers. An encoder writes *count consecutive numbers,
// starting at firstPartition. A decoder adds the array's length to *count. Both return the highest number plus one: 8
// for the array [2, 7], and 0 for an empty array.
func partitionArray(c *codec, count *int32, firstPartition int32, partitionList *[]int32) (end int32) {
	n := c.length("Partitions", 4, int(*count))
	if c.decoding {
		*count += int32(n)
	}
	for i := range n {
		// Only an encoder uses this value. A decoder overwrites it with the number from the message.
		partition := firstPartition + int32(i)
		c.int32("Partitions", &partition)
		end = max(end, min(partition, math.MaxInt32-1)+1)

		// A caller that needs the partition numbers themselves passes a list to collect them in.
		if partitionList != nil {
			*partitionList = appendCompactly(*partitionList, partition)
		}
	}
	return end
}

// appendCompactly appends a partition to list. If the list is at its capacity, it is first sorted and deduplicated. This
// keeps it small even if thousands of members are assigned the same partitions.
func appendCompactly(list []int32, partition int32) []int32 {
	if len(list) == cap(list) {
		list = sortedUnique(list)
		list = slices.Grow(list, len(list))
	}

	return append(list, partition)
}

func sortedUnique(list []int32) []int32 {
	slices.Sort(list)
	return slices.Compact(list)
}
