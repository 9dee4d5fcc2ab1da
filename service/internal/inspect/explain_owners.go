package inspect

import (
	"context"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// This file finds partitions without an owner, that is, partitions that a group has not assigned to any member that
// subscribes to their topic. That can happen in a classic consumer group, where a client computes the assignment and Kafka
// doesn't check that it is complete. coordsvc reports such a partition only after several checks in a row, because even a
// healthy, Stable group has unassigned partitions between the two rounds of a cooperative rebalance.

// Unowned counts the partitions that aren't assigned to any member that subscribes to their topic. The other fields hint
// at the cause.
type Unowned struct {
	SomePartitions

	// WholeTopic reports that an entire topic is unassigned: the group subscribes to the topic, but no member that
	// subscribes to it has any of its partitions.
	WholeTopic bool
	// SubscriptionsDiffer reports that the members don't all subscribe to the same topics. Misassigned reports that a
	// member has partitions of a topic to which it doesn't subscribe.
	SubscriptionsDiffer, Misassigned bool
	// StaticMembers reports that the group has a static member, whose restart may not trigger a rebalance.
	StaticMembers bool
}

// An ownerWatch tracks the partitions that had no owner in every check so far.
type ownerWatch struct {
	how     detail
	unowned map[*Explanation]map[string][]int32 // by group and topic; parallel checks change only their own groups' inner maps
}

// checkOwners finds the partitions of each group that aren't assigned to any subscriber of their topic, and records them
// in Description.Unowned. It sends requests only to confirm that such partitions stay unassigned.
func (i *Inspector) checkOwners(ctx context.Context, groups []*Explanation, sizes topicSizes, how detail) {
	w := &ownerWatch{how: how, unowned: map[*Explanation]map[string][]int32{}}
	var candidates []*Explanation
	for _, e := range groups {
		if unowned := e.Description.subscription.unowned(sizes); len(unowned) > 0 {
			w.unowned[e] = unowned
			candidates = append(candidates, e)
		}
	}

	eachCoordinator(candidates, func(node int32, suspects []*Explanation) {
		suspects, err := i.repeatCheck(ctx, node, suspects, w.check)
		for _, e := range suspects {
			if err != nil {
				e.ReadingNotSeen = readingGap(failed(err))
			} else {
				w.report(e)
			}
		}
	})
}

// unowned returns the partitions of the subscribed topics that are assigned to no subscriber, by topic.
func (s *subscription) unowned(sizes topicSizes) map[string][]int32 {
	missing := map[string][]int32{}
	for topic := range s.owned {
		for p := range int32(sizes[topic].all) {
			if s.lacksOwner(topic, p) {
				missing[topic] = append(missing[topic], p)
			}
		}
	}

	return missing
}

// lacksOwner reports whether the group subscribes to the topic, but no subscriber owns the partition. It returns false if
// the owners are not known. They are known only for a stable classic group. s may be nil.
func (s *subscription) lacksOwner(topic string, partition int32) bool {
	if s == nil {
		return false
	}

	owned, isSubscribed := s.owned[topic]
	_, isOwned := slices.BinarySearch(owned, partition)
	return isSubscribed && !isOwned
}

// check is the [keyCheck] for groups that seemed to have unassigned partitions (w.unowned). It sends DescribeGroups to
// refresh each group's Description, and returns the groups in which one of those partitions is still unassigned.
func (w *ownerWatch) check(ctx context.Context, lease *pool.Lease, suspects []*Explanation) ([]*Explanation, error) {
	classic := groupAPIs[0]
	groups, err := classic.do(ctx, lease, distinctKeys(suspects))
	if err != nil {
		return suspects, err
	}

	return slices.DeleteFunc(suspects, func(e *Explanation) bool {
		n := slices.IndexFunc(groups, func(g kafkawire.DescribedGroup) bool { return g.ID == e.Key })
		// Without a valid description, drop the group, and record why it could not be checked.
		if n < 0 || groups[n].ErrorCode != kafkawire.ErrNone || groups[n].State == "Dead" {
			e.ReadingNotSeen = readingGap(Cause{Text: "the group moved or changed during the check", Failed: true})
			return true
		}
		e.Description = groupDescription(&groups[n], classic.groupType, w.how)

		// Keep in w.unowned only the partitions that are still unassigned.
		left := 0
		for topic, list := range w.unowned[e] {
			list = slices.DeleteFunc(list, func(p int32) bool { return !e.Description.subscription.lacksOwner(topic, p) })
			w.unowned[e][topic] = list
			left += len(list)
		}
		return left == 0
	}), nil
}

func (w *ownerWatch) report(e *Explanation) {
	s := e.Description.subscription
	u := Unowned{SubscriptionsDiffer: s.differs, Misassigned: s.hasMisassigned, StaticMembers: s.hasStatic}

	for _, topic := range s.topics {
		count := len(w.unowned[e][topic])
		u.add(topic, count, w.how)
		u.WholeTopic = u.WholeTopic || count > 0 && len(s.owned[topic]) == 0
	}

	e.Description.Unowned = u
}
