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
	// Silent has the error of each broker that gave no usable response. Those in Responding are not really silent,
	// see [Cause.Responds].
	Silent     map[int32]string
	Responding []int32
	// Loading are the brokers that have not loaded all of their keys.
	Loading []int32
	// Gaps name the topics whose leaders coordsvc cannot or may not ask.
	Gaps []Gap
}

// Survey counts the keys of the brokers that leaders returns, and checks whether the nodes respond
// and have loaded their groups. It asks every leader whether it serves its partitions.
func (i *Inspector) Survey(ctx context.Context, view *View, leaders func(*Topic) []int32, nodes []int32) *Survey {
	s := &Survey{Silent: map[int32]string{}}
	var wait sync.WaitGroup
	var mu sync.Mutex
	check := func(node int32) {
		l, err := askShared(ctx, i.cluster, node, i.lists, listID{node: node, loadingOnly: true}, view.began, askLoading)
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			s.addSilent(node, failed(err))
		} else if l.loading {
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
		wait.Go(func() { untold[t] = i.askLeaders(ctx, topic, asked) })
	}
	s.Counts = i.count(ctx, view, leaders)
	for _, node := range listing {
		groups := s.Counts[kafkawire.KeyTypeGroup]
		if slices.Contains(nodes, node) && slices.Contains(groups.Incomplete, node) && !slices.Contains(groups.loading, node) {
			wait.Go(func() { check(node) })
		}
	}
	wait.Wait()
	for t := range view.Topics {
		topic := &view.Topics[t]
		s.addResponses(topic)
		if slices.Contains(topic.Responses, partitions.CannotTell) {
			untold[t] = cmp.Or(untold[t], cannotTell)
		}
		if untold[t] != (Cause{}) {
			s.Gaps = append(s.Gaps, topic.servingGap(untold[t]))
		}
	}
	if nodes != nil { // they have had more time than in the roll call
		responded := func(node int32) bool { return s.Silent[node] == "" }
		view.Evidence.Silent = slices.DeleteFunc(slices.Clone(view.Evidence.Silent), responded)
		view.Evidence.Unreached = slices.DeleteFunc(slices.Clone(view.Evidence.Unreached), responded)
	}
	return s
}

func (s *Survey) addSilent(node int32, why Cause) {
	s.Silent[node] = why.Text
	if why.Responds {
		s.Responding = append(s.Responding, node)
	}
}

// askLeaders asks the leaders of a topic at the same time, except some. If a leader may not or cannot tell, the
// cause says why. A leader whose request failed shows in the responses of the topic.
func (i *Inspector) askLeaders(ctx context.Context, topic *Topic, except []int32) Cause {
	leaders := slices.DeleteFunc(topic.Leaders(), func(node int32) bool { return slices.Contains(except, node) })
	causes := each(leaders, func(node int32) Cause {
		why, _ := i.askLeader(ctx, topic, node)
		return why
	})
	return cmp.Or(slices.DeleteFunc(causes, func(why Cause) bool { return why.Failed })...)
}

// addResponses adds the leaders that load a partition of the topic, or that did not say whether they serve it.
func (s *Survey) addResponses(topic *Topic) {
	count := s.Counts[topic.KeyType]
	for _, node := range topic.Leaders() {
		if topic.ledWith(node, partitions.Loads) != nil && !slices.Contains(count.loading, node) {
			count.loading = append(count.loading, node)
		}
		question := "whether it serves its partitions of " + topic.Name
		switch {
		case s.Silent[node] != "":
		case topic.ledWith(node, partitions.NoResponse) != nil:
			s.addSilent(node, Cause{Text: "it did not say " + question})
		case topic.ledWith(node, partitions.Invalid) != nil:
			s.addSilent(node, Cause{Text: "it sent an invalid response when coordsvc asked " + question, Responds: true})
		case topic.ledWith(node, partitions.Throttled) != nil:
			s.addSilent(node, Cause{Text: "a quota throttled coordsvc when it asked " + question, Responds: true})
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
