package inspect

import (
	"context"
	"sync"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A Count has the number of keys in the partitions of one topic that some brokers lead.
type Count struct {
	// Keys is the number of keys by the index of the partition.
	Keys map[int32]uint32
	// Incomplete are the brokers whose keys are not all counted, and NotSeen says why.
	Incomplete []int32
	NotSeen    []string

	loading []int32
}

// count counts the keys of the brokers that leaders returns for each topic of the view. It counts all
// topics at the same time, so that a silent broker does not hide the keys of the others.
func (i *Inspector) count(ctx context.Context, view *View, leaders func(*Topic) []int32) map[kafkawire.KeyType]*Count {
	counts := map[kafkawire.KeyType]*Count{}
	var wait sync.WaitGroup
	for t := range view.Topics {
		topic, count := &view.Topics[t], new(Count)
		counts[topic.KeyType] = count
		switch nodes := leaders(topic); {
		case !Listable(topic.KeyType):
		case len(nodes) > 0:
			wait.Go(func() { *count = i.countTopic(ctx, view, topic, nodes) })
		case topic.State != Missing && topic.Size() == 0: // view.NotSeen says why
			count.Incomplete = view.Brokers
		}
	}
	wait.Wait()
	return counts
}

func (i *Inspector) countTopic(ctx context.Context, view *View, topic *Topic, nodes []int32) (c Count) {
	all := i.Keys(ctx, view, topic, nodes)
	c.Keys, c.NotSeen = topic.Count(all)
	if why := i.HiddenKeys(ctx, view, topic); why != "" {
		c.NotSeen = append(c.NotSeen, why)
	}
	for _, of := range all {
		if of.Incomplete == "" {
			continue
		}
		c.Incomplete = append(c.Incomplete, of.Node)
		if of.Incomplete == stillLoading {
			c.loading = append(c.loading, of.Node)
		}
	}
	return c
}
