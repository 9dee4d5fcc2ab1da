package inspect

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A Survey has what the brokers say about themselves. Metadata is not enough for a verdict: it lists
// a dead broker as in sync for several seconds.
type Survey struct {
	Counts map[kafkawire.KeyType]*Count
	// Loading are the brokers that have not loaded all of their keys.
	Loading []int32
	// Gaps name the topics whose leaders coordsvc cannot or may not ask.
	Gaps []Gap
}

// Survey asks the brokers about themselves, and updates their states in the view. It does three things in parallel:
//
//   - It checks that each of the nodes responds and has loaded its consumer groups.
//   - It asks the leaders of each internal topic whether they serve their partitions.
//   - It counts the keys of some brokers. The function leaders selects these brokers for each topic.
func (i *Inspector) Survey(ctx context.Context, view *View, leaders func(*Topic) partitions.Nodes, nodes []int32) *Survey {
	s := new(Survey)
	var wait sync.WaitGroup
	var mu sync.Mutex
	check := func(node int32) {
		l, err := askShared(ctx, i.cluster, node, i.lists, listID{node: node, loadingOnly: true}, view.began, askLoading)
		i.note(view, node, err)
		mu.Lock()
		defer mu.Unlock()
		if err == nil && l.loading {
			s.Loading = append(s.Loading, node)
		}
	}
	var listing []int32 // these brokers list their groups, which shows whether they are loading
	if first := &view.Topics[0]; first.KeyType == kafkawire.KeyTypeGroup {
		listing = leaders(first)
	}
	for _, node := range nodes {
		if !slices.Contains(listing, node) {
			wait.Go(func() { check(node) })
		}
	}
	untold := make([]Cause, len(view.Topics))
	for t := range view.Topics {
		topic := &view.Topics[t]
		var asked []int32 // together with their lists
		if Listable(topic.KeyType) {
			asked = leaders(topic)
		}
		wait.Go(func() { untold[t] = i.askLeaders(ctx, view, topic, asked) })
	}
	s.Counts = i.count(ctx, view, leaders)
	for _, node := range listing {
		groups := s.Counts[kafkawire.KeyTypeGroup]
		if slices.Contains(nodes, node) && slices.Contains(groups.Incomplete, node) && !slices.Contains(groups.loading, node) {
			wait.Go(func() { check(node) })
		} else if slices.Contains(nodes, node) {
			i.note(view, node, nil)
		}
	}
	wait.Wait()
	for t := range view.Topics {
		topic := &view.Topics[t]
		s.addLoading(topic)
		if slices.Contains(topic.Responses, partitions.CannotTell) {
			untold[t] = cmp.Or(untold[t], cannotTell)
		}
		if untold[t] != (Cause{}) {
			s.Gaps = append(s.Gaps, topic.servingGap(untold[t]))
		}
	}
	return s
}

// askLeaders asks the leaders of a topic at the same time, except some. If a leader may not or cannot tell, the
// cause says why. A leader whose request failed shows in the responses of the topic.
func (i *Inspector) askLeaders(ctx context.Context, view *View, topic *Topic, except []int32) Cause {
	causes := each(topic.Leaders().Without(except), func(node int32) Cause {
		why, _ := i.askLeader(ctx, view, topic, node)
		return why
	})
	return cmp.Or(slices.DeleteFunc(causes, func(why Cause) bool { return why.Failed })...)
}

// addLoading adds the leaders that are loading a partition of the topic.
func (s *Survey) addLoading(topic *Topic) {
	count := s.Counts[topic.KeyType]
	for _, node := range topic.Leaders() {
		if topic.ledWith(node, partitions.Loads) != nil && !slices.Contains(count.loading, node) {
			count.loading = append(count.loading, node)
		}
	}
	s.Loading = append(s.Loading, count.loading...)
}

// discount is for a topic whose number of partitions has changed. Until it restarts, a broker may then refuse our
// made-up keys. A transaction coordinator also never finishes loading a partition.
func (s *Survey) discount(topic *Topic) {
	clear(topic.Responses)
	if topic.KeyType != kafkawire.KeyTypeTransaction {
		return
	}
	for _, node := range s.Counts[topic.KeyType].loading {
		n := slices.Index(s.Loading, node) // it has one entry for each type of keys
		s.Loading = slices.Delete(s.Loading, n, n+1)
	}
}

// askLoading returns a list without keys. A broker returns an error for its whole list of groups
// while it loads one partition.
func askLoading(ctx context.Context, lease *pool.Lease) (*keyList, error) {
	var resp kafkawire.ListGroupsResponse
	if v, err := lease.Version(kafkawire.APIKeyListGroups); err == nil { // Kafka 0.9 and later
		req := new(kafkawire.ListGroupsRequest)
		if v >= 4 {
			req.States = []string{"Dead"} // almost none, which keeps the response short
		}
		if err := lease.Do(ctx, req, &resp); err != nil {
			return nil, err
		}
	}
	return &keyList{loading: resp.ErrorCode == kafkawire.ErrCoordinatorLoadInProgress || resp.ErrorCode == kafkawire.ErrCoordinatorNotAvailable}, nil
}
