package service

import (
	"context"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// KeyPartitions counts the partitions behind the keys of one type, by state.
type KeyPartitions struct {
	KeyType                             kafkawire.KeyType
	Healthy, CommitsFail, NoCoordinator int
	// CommitsKnown is false if coordsvc cannot read min.insync.replicas. Healthy and CommitsFail mean nothing then.
	CommitsKnown bool
	// Led has the number of partitions that each running broker leads, by node id.
	Led map[int32]int
}

// KeyPartitions returns the last read of WatchKeyPartitions, or nothing if it failed. It omits a key type if its topic
// is missing or hidden. The caller must not change the result.
func (s *CoordinatorService) KeyPartitions() []KeyPartitions {
	if last := s.keyPartitions.Load(); last != nil {
		return *last
	}
	return nil
}

// WatchKeyPartitions reads the partitions behind keys at an interval, until ctx ends. It lists no keys and creates no topic.
func (s *CoordinatorService) WatchKeyPartitions(ctx context.Context, interval time.Duration) {
	w := &partitionWatch{inspector: s.inspector, memory: s.memory, deniedFor: max(deniedFor, 10*interval), denied: map[kafkawire.KeyType]denial{}}
	for {
		var counts []KeyPartitions
		next := min(interval, time.Second)
		if s.cluster.Ready() {
			counts, next = w.read(ctx), interval
		}
		s.keyPartitions.Store(&counts)
		select {
		case <-time.After(next):
		case <-ctx.Done():
			return
		}
	}
}

const (
	// deniedFor is the minimum time before the watch repeats a denied request. Kafka logs each denial.
	deniedFor = 15 * time.Minute
	// watchTimeout limits one read, and so the age of the counts.
	watchTimeout = 10 * time.Second
)

type partitionWatch struct {
	inspector *inspect.Inspector
	memory    *reads.Memory
	deniedFor time.Duration
	denied    map[kafkawire.KeyType]denial
}

// A denial says what coordsvc may not read about an internal topic.
type denial struct {
	until        time.Time
	onlySettings bool
}

func (w *partitionWatch) read(ctx context.Context) (counts []KeyPartitions) {
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	ctx, end := w.memory.BeginCall(ctx)
	defer end() //nolint:errcheck // a read without memory counts nothing
	var allowed []kafkawire.KeyType
	for _, t := range inspect.AllKeyTypes {
		if d := w.denied[t]; time.Now().After(d.until) {
			allowed = append(allowed, t)
		} else if d.onlySettings {
			list, _ := w.inspector.Partitions(ctx, t) // empty after an error
			counts = append(counts, countPartitions(&inspect.Topic{KeyType: t, Partitions: list}, nil))
		}
	}
	counts = append(counts, w.readAllowed(ctx, allowed)...)
	return slices.DeleteFunc(counts, func(k KeyPartitions) bool { return k.Healthy+k.CommitsFail+k.NoCoordinator == 0 })
}

func (w *partitionWatch) readAllowed(ctx context.Context, types []kafkawire.KeyType) (counts []KeyPartitions) {
	if len(types) == 0 {
		return nil
	}
	view, err := w.inspector.MetadataView(pool.OneHandler(ctx), types...)
	if err != nil {
		return nil
	}
	for i := range view.Topics {
		t := &view.Topics[i]
		lacksFacts := t.State == inspect.Hidden || t.State == inspect.Present && t.MinInSync == 0
		if lacksFacts && !view.ZooKeeper.Failed {
			w.denied[t.KeyType] = denial{until: time.Now().Add(w.deniedFor), onlySettings: t.State == inspect.Present}
		}
		counts = append(counts, countPartitions(t, view.Brokers))
	}
	return counts
}

func countPartitions(t *inspect.Topic, running []int32) KeyPartitions {
	k := KeyPartitions{KeyType: t.KeyType, CommitsKnown: t.MinInSync > 0, Led: map[int32]int{}}
	for _, node := range running {
		k.Led[node] = 0
	}
	for i := range t.Partitions {
		leader, fate := t.Partitions[i].IfStopped(nil, t.MinInSync)
		switch fate {
		case partitions.NoCoordinator:
			k.NoCoordinator++
			continue
		case partitions.CommitsFail:
			k.CommitsFail++
		default:
			k.Healthy++
		}
		k.Led[leader]++
	}
	return k
}
