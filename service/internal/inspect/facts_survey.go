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

// A Survey holds the results of asking each broker directly whether it works. Metadata alone can't show that, because it
// keeps listing a dead broker as in sync for several seconds.
type Survey struct {
	Counts map[kafkawire.KeyType]*Count
	// Loading lists the brokers that are still loading a partition of an internal topic.
	Loading []int32
	// Gaps names the internal topics whose coordinators could not be tested, for example because a permission is missing. If a
	// topic's keys were counted, its gap may be in Count.Gaps instead.
	//
	// If a share coordinator doesn't respond, that also causes a gap. The broker doesn't count as faulty, because even a
	// healthy share coordinator can be too slow to respond. If a group or transaction coordinator doesn't respond, the
	// failure is recorded in the topic's Responses, and not in this field.
	Gaps []Gap
	// NoOffsetsTopic explains why Kafka can't create __consumer_offsets. The field is nil unless coordsvc has found that the
	// topic is missing and can't be created.
	NoOffsetsTopic *Explanation
}

// Survey asks the brokers about themselves, and updates their states in the view. It does four things in parallel:
//
//   - It checks that each broker in nodes responds and has loaded its consumer groups.
//   - It asks the leaders of each internal topic whether they serve their partitions.
//   - It counts groups and transactional ids, on the brokers that leaders(topic) returns.
//   - It checks whether Kafka can create __consumer_offsets, if that topic is missing.
func (i *Inspector) Survey(ctx context.Context, view *View, leaders func(*Topic) partitions.Nodes, nodes []int32) *Survey {
	s := new(Survey)
	var wait sync.WaitGroup
	wait.Go(func() { s.NoOffsetsTopic = i.whyNoOffsetsTopic(ctx, view) })

	var mu sync.Mutex
	check := func(node int32) {
		l, err := askShared(ctx, i.cluster, node, i.lists, listID{node: node, loadingOnly: true}, view.began, askLoading)
		i.noteResult(view, node, err)
		mu.Lock()
		defer mu.Unlock()
		if err == nil && l.loading {
			s.Loading = append(s.Loading, node)
		}
	}

	var listing []int32 // i.count lists these brokers' groups, which also shows whether they are loading
	if first := &view.Topics[0]; first.KeyType == kafkawire.KeyTypeGroup {
		listing = leaders(first)
	}
	for _, node := range nodes {
		if !slices.Contains(listing, node) {
			wait.Go(func() { check(node) })
		}
	}

	notChecked := make([]Cause, len(view.Topics))
	for t := range view.Topics {
		topic := &view.Topics[t]
		var asked []int32 // [Inspector.count] already probes these leaders while it lists their keys
		if Listable(topic.KeyType) {
			asked = leaders(topic)
		}
		wait.Go(func() { notChecked[t] = i.askLeaders(ctx, view, topic, asked) })
	}

	s.Counts = i.count(ctx, view, leaders)
	for _, node := range listing {
		groups := s.Counts[kafkawire.KeyTypeGroup]
		if slices.Contains(nodes, node) && slices.Contains(groups.Incomplete, node) && !slices.Contains(groups.loading, node) {
			wait.Go(func() { check(node) })
		} else if slices.Contains(nodes, node) {
			i.noteResult(view, node, nil)
		}
	}
	wait.Wait()

	i.distrustUnidentified(view)
	for t := range view.Topics {
		topic := &view.Topics[t]
		s.addLoading(topic)
		if slices.Contains(topic.Responses, partitions.CannotTell) {
			notChecked[t] = cmp.Or(notChecked[t], cannotTell)
		}
		if notChecked[t] != (Cause{}) {
			s.Gaps = append(s.Gaps, topic.servingGap(notChecked[t]))
		}
	}

	return s
}

// askLeaders asks the leaders of an internal topic, in parallel, whether they act as coordinators, and records the
// outcomes in topic.Responses. It skips the brokers in "except". If the check isn't possible, for example because of a
// missing permission, askLeaders returns the cause.
func (i *Inspector) askLeaders(ctx context.Context, view *View, topic *Topic, except []int32) Cause {
	causes := each(topic.Leaders().Without(except), func(node int32) Cause {
		why, _ := i.askLeader(ctx, view, topic, node)
		return why
	})

	// Leave out failed requests, such as timeouts, because topic.Responses already records them.
	return cmp.Or(slices.DeleteFunc(causes, func(why Cause) bool { return why.Failed })...)
}

// addLoading adds the brokers that are still loading a partition of the topic to s.Loading.
func (s *Survey) addLoading(topic *Topic) {
	count := s.Counts[topic.KeyType]
	for _, node := range topic.Leaders() {
		if topic.partitionsWithResponse(node, partitions.Loads) != nil && !slices.Contains(count.loading, node) {
			count.loading = append(count.loading, node)
		}
	}
	s.Loading = append(s.Loading, count.loading...)
}

// discardProbeResults prevents false alarms after an internal topic's partition count has changed. coordsvc probes each
// leader with keys chosen for the new count, but a broker uses the old count until it restarts. A healthy leader can
// therefore reject the keys, so discardProbeResults clears topic.Responses.
func (s *Survey) discardProbeResults(topic *Topic) {
	clear(topic.Responses)

	// After the partition count changes, a transaction coordinator may wrongly keep reporting that it is loading. The loop
	// below removes these false alarms from s.Loading. For other kinds of coordinators, clearing topic.Responses is enough.
	if topic.KeyType != kafkawire.KeyTypeTransaction {
		return
	}
	for _, node := range s.Counts[topic.KeyType].loading {
		n := slices.Index(s.Loading, node) // remove only one entry, as the node may be loading other key types too
		s.Loading = slices.Delete(s.Loading, n, n+1)
	}
}

// askLoading checks whether a broker is still loading groups, and sets only keyList.loading in its result. It uses
// ListGroups, which returns an error as long as any partition is loading.
func askLoading(ctx context.Context, lease *pool.Lease) (*keyList, error) {
	var resp unusedGroups
	if v, err := lease.Version(kafkawire.APIKeyListGroups); err == nil { // Kafka 0.9 and later
		req := new(kafkawire.ListGroupsRequest)
		if v >= 4 {
			req.States = []string{"Dead"} // almost no group is in this state, so the response stays short
		}
		if err := lease.Do(ctx, req, &resp); err != nil {
			return nil, err
		}
	}
	return &keyList{loading: resp.ErrorCode == kafkawire.ErrCoordinatorLoadInProgress || resp.ErrorCode == kafkawire.ErrCoordinatorNotAvailable}, nil
}

// unusedGroups is a ListGroups response whose list of groups is ignored, because only the error code matters. The list can
// be large: before v4, the request can't filter by state, so the broker returns all of its groups.
type unusedGroups struct{ kafkawire.ListGroupsResponse }

// Transient tells the memory accounting in package reads that this response is dropped right after decoding.
func (*unusedGroups) Transient() {}
