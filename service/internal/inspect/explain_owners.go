package inspect

import (
	"context"
	"slices"
	"sync"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// In a classic consumer group, a client assigns the partitions, and Kafka doesn't check that it has assigned them all.
// A healthy group is also Stable without them between the two rounds of a cooperative rebalance, so a partition counts
// only if it has no owner at any of several looks.

// Unowned has the partitions that no member owns who subscribes to their topic. The other fields point to the cause.
type Unowned struct {
	SomePartitions

	// WholeTopic reports that no partition of one of the topics has an owner.
	WholeTopic bool
	// SubscriptionsDiffer reports that the members don't all subscribe to the same topics, and Misassigned that one of them
	// has partitions of a topic to which it doesn't subscribe.
	SubscriptionsDiffer, Misassigned bool
	// StaticMembers reports that restarting a member may cause no rebalance.
	StaticMembers bool
}

// An ownerWatch has the groups of one coordinator that have lacked an owner at each look so far.
type ownerWatch struct {
	how     detail
	groups  []*Explanation
	unowned map[*Explanation]map[string][]int32 // the partitions by topic
}

// checkOwners sets Description.Unowned. It sends no request unless a partition lacks an owner.
func (i *Inspector) checkOwners(ctx context.Context, groups []*Explanation, sizes topicSizes, how detail) {
	byNode := map[int32]*ownerWatch{}
	for _, e := range groups {
		unowned := e.Description.subscription.unowned(sizes)
		if len(unowned) == 0 {
			continue
		}

		w := byNode[e.Found.NodeID]
		if w == nil {
			w = &ownerWatch{how: how, unowned: map[*Explanation]map[string][]int32{}}
			byNode[e.Found.NodeID] = w
		}
		w.groups = append(w.groups, e)
		w.unowned[e] = unowned
	}

	var wait sync.WaitGroup
	for node, w := range byNode {
		wait.Go(func() {
			open, err := i.lasting(ctx, node, w.groups, w.look)
			for _, e := range open {
				if err != nil {
					e.ReadingNotSeen = readingGap(failed(err))
				} else {
					w.report(e)
				}
			}
		})
	}
	wait.Wait()
}

// unowned returns the partitions that lack an owner, by topic.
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

// lacksOwner is false if s is nil, which means that the group is not stable.
func (s *subscription) lacksOwner(topic string, partition int32) bool {
	if s == nil {
		return false
	}

	owned, isSubscribed := s.owned[topic]
	_, isOwned := slices.BinarySearch(owned, partition)
	return isSubscribed && !isOwned
}

// look replaces the descriptions of the groups, and returns the groups in which the same partitions still lack an owner.
func (w *ownerWatch) look(ctx context.Context, lease *pool.Lease, open []*Explanation) ([]*Explanation, error) {
	classic := groupAPIs[0]
	groups, err := classic.do(ctx, lease, distinctKeys(open))
	if err != nil {
		return open, err
	}

	return slices.DeleteFunc(open, func(e *Explanation) bool {
		n := slices.IndexFunc(groups, func(g kafkawire.DescribedGroup) bool { return g.ID == e.Key })
		if n < 0 || groups[n].ErrorCode != kafkawire.ErrNone || groups[n].State == "Dead" {
			e.ReadingNotSeen = readingGap(Cause{Text: "the group moved or changed during the check", Failed: true})
			return true
		}
		e.Description = groupDescription(&groups[n], classic.groupType, w.how)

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
	u := Unowned{SubscriptionsDiffer: s.differs, Misassigned: s.hasStray, StaticMembers: s.hasStatic}

	for _, topic := range s.topics {
		count := len(w.unowned[e][topic])
		u.add(topic, count, w.how)
		u.WholeTopic = u.WholeTopic || count > 0 && len(s.owned[topic]) == 0
	}

	e.Description.Unowned = u
}
