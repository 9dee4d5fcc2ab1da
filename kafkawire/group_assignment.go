package kafkawire

import (
	"math"
	"slices"
)

// A GroupAssignment sums up what the members of a [DescribedGroup] subscribe to, and what they have got. The lists
// themselves grow with members times topics, so a decoder does not keep them. An encoder makes up lists with these sums.
type GroupAssignment struct {
	// Epoch is the epoch of the target assignment. A classic group has none.
	Epoch int32
	// Members has one element for each member of the group, in the same order.
	Members []MemberAssignment
	// Topics has up to 100 topics that members subscribe to or have partitions of. For a streams group, it has the
	// source topics. MoreTopics reports that there are others.
	Topics     []GroupTopic
	MoreTopics bool
	// Pattern is the first regular expression that a member subscribes to. Only ConsumerGroupDescribe has it.
	Pattern string
	// SubscriptionsDiffer reports that the members of a classic group don't all subscribe to the same topics. An encoder
	// then lets the first member subscribe to the first topic, and the other members to the rest.
	SubscriptionsDiffer bool
	// Stray is the first case of a member of a classic group that has partitions of a topic to which it doesn't
	// subscribe, or nil. An encoder ignores it.
	Stray *StrayAssignment
	// Owned has an entry for each of the Topics to which a member of a classic group subscribes. The entry lists the
	// partitions that such a member has, sorted and each once. An encoder ignores it, and hands out consecutive partitions.
	Owned map[string][]int32
	// InternalTopics has up to 100 repartition and changelog topics of a streams group. MoreInternalTopics reports that
	// there are others.
	InternalTopics     []string
	MoreInternalTopics bool
}

// A StrayAssignment names a member by its index in the group, and a topic that it didn't ask for.
type StrayAssignment struct {
	Member int
	Topic  string
}

// A MemberAssignment counts the partitions of a member. In a streams group, it counts the active tasks.
type MemberAssignment struct {
	// Epoch is [EpochLeft], or the epoch of the last assignment that the member has accepted.
	Epoch int32
	// Partitions lacks, in some releases, those that the coordinator has told the member to give up.
	Partitions int32
	// Target is what the member has after the rebalance. Classic groups and share groups have no target.
	Target int32
}

// EpochLeft is the epoch of a static member that has left its group, and may return.
const EpochLeft = -2

// A GroupTopic is a topic of a [GroupAssignment].
type GroupTopic struct {
	Name string
	// Partitions is one more than the highest partition that a member has or will get. It is 0 in a streams group.
	Partitions int32
}

const maxGroupTopics = 100

// A summer holds the GroupAssignment of one group after the other. While decoding, its methods add up the lists
// that they read. While encoding, they make up lists with these sums.
type summer struct {
	GroupAssignment

	member      MemberAssignment // has the sums of the current member
	index       int              // of the current member
	subscribed  topicSet         // of the current member
	first       topicSet         // the subscription of the first member
	unreadable  bool             // a member of a classic group lacks a valid subscription or assignment
	handedOut   int32            // the partitions that an encoder has given to the members of a classic group
	positions   map[string]int   // in Topics
	memberLists blocks[GroupMember]
}

// A topicSet has some of the topics of a group, by their positions in Topics.
type topicSet [maxGroupTopics]bool

// start begins a group with the assignment a, which is nil while decoding.
func (s *summer) start(a *GroupAssignment) {
	s.GroupAssignment = GroupAssignment{}
	if a != nil {
		s.GroupAssignment = *a
	}
	s.unreadable = false
	s.handedOut = 0
	clear(s.positions)
}

// startMember begins member i. If the assignment has too few members, an encoder writes the remaining ones
// without a subscription or partitions.
func (s *summer) startMember(i int) {
	s.index = i
	s.subscribed = topicSet{}
	if i < len(s.Members) {
		s.member = s.Members[i]
		return
	}
	s.GroupAssignment = GroupAssignment{}
	s.member = MemberAssignment{}
}

// result returns the decoded assignment, or nil if the response does not show it.
func (s *summer) result() *GroupAssignment {
	if len(s.Members) == 0 || s.unreadable {
		return nil
	}

	for name, list := range s.Owned {
		s.Owned[name] = sortedOnce(list)
	}
	return new(s.GroupAssignment)
}

// topic adds a topic if it is new, and returns its position in Topics. It returns -1 if the list is full.
func (s *summer) topic(name []byte) int {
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

// internalTopic adds a name to InternalTopics if it is new.
func (s *summer) internalTopic(name []byte) {
	switch {
	case slices.ContainsFunc(s.InternalTopics, func(known string) bool { return known == string(name) }):
	case len(s.InternalTopics) == maxGroupTopics:
		s.MoreInternalTopics = true
	default:
		s.InternalTopics = append(s.InternalTopics, string(name))
	}
}

// firstTopic returns the topic to which an encoder gives all partitions.
func (s *summer) firstTopic() string {
	if len(s.Topics) == 0 {
		return ""
	}
	return s.Topics[0].Name
}

// topicNames handles an array of topic names.
func (s *summer) topicNames(c *codec, field string) {
	topics := s.Topics
	if split := min(1, len(topics)); s.SubscriptionsDiffer && s.index == 0 {
		topics = topics[:split]
	} else if s.SubscriptionsDiffer {
		topics = topics[split:]
	}
	for i := range c.length(field, c.r.minString(), len(topics)) {
		if !c.decoding {
			c.string(field, &topics[i].Name)
		} else if n := s.topic(c.r.stringView(field)); n >= 0 {
			s.subscribed[n] = true
		}
	}
}

// pattern handles the regular expression that a member subscribes to. A decoder keeps only the first one.
func (s *summer) pattern(c *codec, field string) {
	if c.decoding && s.Pattern != "" {
		c.unusedNullableString(field)
		return
	}
	c.nullableString(field, &s.Pattern)
}

// assignment handles the struct Assignment of a consumer group or a share group, which has count partitions.
func (s *summer) assignment(c *codec, count *int32) {
	c.summedStructs("TopicPartitions", minTopic, oneIf(*count > 0), func() {
		c.unusedUUID("TopicId")
		s.topicPartitions(c, count)
	})
	c.tags()
}

// topicPartitions handles the name and the partitions of one topic in an assignment. A decoder returns the position of
// the topic if the list has any partition. Otherwise the result is -1.
func (s *summer) topicPartitions(c *codec, count *int32) int {
	n := -1
	if c.decoding {
		n = s.topic(c.r.stringView("TopicName"))
	} else {
		c.unusedString("TopicName", s.firstTopic())
	}

	var end int32
	if n >= 0 && s.Owned != nil && s.subscribed[n] {
		owned := s.Owned[s.Topics[n].Name]
		end = countPartitions(c, count, 0, &owned)
		s.Owned[s.Topics[n].Name] = owned
	} else {
		end = countPartitions(c, count, s.handedOut, nil)
	}

	if n < 0 || end == 0 {
		return -1
	}
	s.Topics[n].Partitions = max(s.Topics[n].Partitions, end)
	return n
}

// countPartitions handles an array of partitions, and returns one more than the highest of them. A decoder adds
// their number to count, and the partitions to kept unless it is nil. An encoder writes count partitions from first on.
func countPartitions(c *codec, count *int32, first int32, kept *[]int32) (end int32) {
	n := c.length("Partitions", 4, int(*count))
	if c.decoding {
		*count += int32(n)
	}
	for i := range n {
		partition := first + int32(i)
		c.int32("Partitions", &partition)
		end = max(end, min(partition, math.MaxInt32-1)+1)
		if kept != nil {
			*kept = appendCompactly(*kept, partition)
		}
	}
	return end
}

// appendCompactly removes the duplicates before it lets a list grow, because thousands of members may share partitions.
func appendCompactly(list []int32, partition int32) []int32 {
	if len(list) == cap(list) {
		list = sortedOnce(list)
		list = slices.Grow(list, len(list))
	}

	return append(list, partition)
}

func sortedOnce(list []int32) []int32 {
	slices.Sort(list)
	return slices.Compact(list)
}
