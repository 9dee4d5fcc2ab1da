package inspect

import (
	"context"
	"slices"
	"sync"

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
	unowned map[*Explanation]map[string]partitionSet // by group and topic; parallel checks change only their own groups' inner maps
}

// checkOwners finds the partitions of each group that aren't assigned to any subscriber of their topic, and records them
// in Description.Unowned. It sends requests only to confirm that such partitions stay unassigned.
func (i *Inspector) checkOwners(ctx context.Context, groups []*Explanation, sizes topicSizes, how detail) {
	w := &ownerWatch{how: how, unowned: map[*Explanation]map[string]partitionSet{}}
	var candidates []*Explanation
	for _, e := range groups {
		if unowned := e.Description.subscription.unowned(sizes); len(unowned) > 0 {
			w.unowned[e] = unowned
			candidates = append(candidates, e)
		}
	}

	eachCoordinator(candidates, func(node int32, suspects []*Explanation) {
		var watching sync.WaitGroup
		for batch := range slices.Chunk(suspects, describedPerRequest) { // side by side, because each takes stuckAfter
			watching.Go(func() { i.watchOwners(ctx, w, node, batch) })
		}
		watching.Wait()
	})
}

// watchOwners repeats the check for a batch of one coordinator's groups, and records the results.
func (i *Inspector) watchOwners(ctx context.Context, w *ownerWatch, node int32, batch []*Explanation) {
	fail := func(unchecked []*Explanation, err error) {
		gap := readingGap(failed(err))
		for _, e := range unchecked {
			e.ReadingNotSeen = gap
		}
	}
	for _, e := range i.findStuck(ctx, node, batch, w.check, fail) {
		w.report(e)
	}
}

// unowned returns the partitions of the subscribed topics that are assigned to no subscriber, by topic.
func (s *subscription) unowned(sizes topicSizes) map[string]partitionSet {
	missing := map[string]partitionSet{}
	for _, topic := range s.topics {
		all := partitionSet{{0, sizes[topic.name].all}}
		if rest := s.withoutOwner(topic.name, all); rest != nil {
			missing[topic.name] = rest
		}
	}
	return missing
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
		for topic, before := range w.unowned[e] {
			rest := e.Description.subscription.withoutOwner(topic, before)
			w.unowned[e][topic] = rest
			left += rest.count()
		}
		return left == 0
	}), nil
}

func (w *ownerWatch) report(e *Explanation) {
	s := e.Description.subscription
	u := Unowned{SubscriptionsDiffer: s.differs, Misassigned: s.hasMisassigned, StaticMembers: s.hasStatic}

	for _, topic := range s.topics {
		count := w.unowned[e][topic.name].count()
		u.add(topic.name, count, w.how)
		u.WholeTopic = u.WholeTopic || count > 0 && len(topic.owned) == 0
	}

	e.Description.Unowned = u
}
