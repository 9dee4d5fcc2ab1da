package inspect

import (
	"cmp"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A call may check thousands of groups, so this file reduces each group's assignment to a few words per topic.

// A subscription says which topics a stable group uses. checkTopics and checkOwners need it to find missing topics, and
// partitions that are assigned to no member.
type subscription struct {
	topics      []subscribedTopic // sorted by name
	isTruncated bool              // the group has more topics than are listed here

	differs, hasMisassigned, hasStatic bool
}

type subscribedTopic struct {
	name string
	// assigned is the highest assigned partition plus one, and so a lower bound for the topic's size.
	assigned int32
	// hasOwners is set only in a classic group, whose assignment is computed by a member and not by the broker. The field
	// owned then has the partitions that are assigned to a subscriber of the topic.
	hasOwners bool
	owned     partitionSet
}

func subscriptionOf(g *kafkawire.DescribedGroup) *subscription {
	const maxTopicName = 249

	a := g.Assignment
	s := &subscription{isTruncated: a.MoreTopics || a.MoreInternalTopics, differs: a.SubscriptionsDiffer, hasMisassigned: a.Misassigned}
	s.hasStatic = slices.ContainsFunc(g.Members, func(m kafkawire.GroupMember) bool { return m.InstanceID != "" })

	s.topics = make([]subscribedTopic, 0, len(a.Topics)+len(a.InternalTopics))
	for _, topic := range a.Topics {
		if owned, isSubscribed := a.Owned[topic.Name]; isSubscribed || a.Owned == nil {
			s.topics = append(s.topics, subscribedTopic{name: topic.Name, assigned: topic.Partitions, hasOwners: isSubscribed, owned: setOf(owned)})
		}
	}
	for _, name := range a.InternalTopics {
		s.topics = append(s.topics, subscribedTopic{name: name})
	}

	slices.SortStableFunc(s.topics, func(a, b subscribedTopic) int { return cmp.Compare(a.name, b.name) })
	s.topics = slices.CompactFunc(s.topics, func(a, b subscribedTopic) bool { return a.name == b.name })
	s.topics = slices.DeleteFunc(s.topics, func(t subscribedTopic) bool { return len(t.name) > maxTopicName })
	return s
}

// bytes estimates the memory of the subscription.
func (s *subscription) bytes() (total int64) {
	const perTopic, perRange = 64, 16
	for _, t := range s.topics {
		total += int64(perTopic + len(t.name) + perRange*len(t.owned))
	}
	return total
}

// withoutOwner returns those of the partitions that no subscriber of the topic owns. It returns none if the group doesn't
// subscribe to the topic, or if the owners are not known. s may be nil.
func (s *subscription) withoutOwner(topic string, partitions partitionSet) partitionSet {
	if s == nil {
		return nil
	}
	n, isListed := slices.BinarySearchFunc(s.topics, topic, func(t subscribedTopic, name string) int { return cmp.Compare(t.name, name) })
	if !isListed || !s.topics[n].hasOwners {
		return nil
	}
	return partitions.without(s.topics[n].owned)
}

// A partitionSet holds partition numbers as sorted ranges. A topic that is fully assigned needs only one.
type partitionSet []partitionRange

// A partitionRange includes start, but not end.
type partitionRange struct{ start, end int }

// setOf converts a sorted list without duplicates.
func setOf(partitions []int32) (set partitionSet) {
	for _, p := range partitions {
		if last := len(set) - 1; last >= 0 && set[last].end == int(p) {
			set[last].end++
		} else {
			set = append(set, partitionRange{int(p), int(p) + 1})
		}
	}
	return set
}

func (s partitionSet) count() (total int) {
	for _, r := range s {
		total += r.end - r.start
	}
	return total
}

func (s partitionSet) without(other partitionSet) (rest partitionSet) {
	for _, r := range s {
		for len(other) > 0 && other[0].start < r.end {
			if r.start < other[0].start {
				rest = append(rest, partitionRange{r.start, other[0].start})
			}
			r.start = max(r.start, other[0].end)
			if other[0].end > r.end { // it may reach into the next range
				break
			}
			other = other[1:]
		}
		if r.start < r.end {
			rest = append(rest, r)
		}
	}
	return rest
}
