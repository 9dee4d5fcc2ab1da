package service

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// KeyPartitions counts the partitions behind the keys of one type, by their health.
type KeyPartitions struct {
	KeyType                             kafkawire.KeyType
	Healthy, CommitsFail, NoCoordinator int
	// NotServed have a leader that is silent, is loading or refuses their keys. NotChecked may be unable to commit.
	NotServed, NotChecked int
	// CommitsKnown is false if coordsvc cannot read min.insync.replicas. Healthy means nothing then, and CommitsFail may be too low.
	CommitsKnown bool
	// Led has the number of partitions that each running broker leads, by node id.
	Led map[int32]int
}

// ClusterHealth is what WatchKeyPartitions knows besides the partitions.
type ClusterHealth struct {
	// QuorumUp reports that the KRaft quorum or ZooKeeper works. It means nothing unless QuorumKnown is true.
	QuorumUp, QuorumKnown bool
	// DiskFailed says for each running broker whether one of its log directories has failed, by node id.
	DiskFailed map[int32]bool
}

// watched is the result of one read of WatchKeyPartitions. It is zero if the read failed.
type watched struct {
	partitions []KeyPartitions
	health     ClusterHealth
}

// KeyPartitions returns the last read of WatchKeyPartitions, or nothing if it failed. It omits a key type if its topic
// is missing or hidden. The caller must not change the result.
func (s *CoordinatorService) KeyPartitions() []KeyPartitions { return s.lastWatched().partitions }

// ClusterHealth returns the rest of that read.
func (s *CoordinatorService) ClusterHealth() ClusterHealth { return s.lastWatched().health }

func (s *CoordinatorService) lastWatched() *watched { return cmp.Or(s.watched.Load(), new(watched)) }

const (
	// deniedFor is the minimum time before the watch repeats a denied request.
	deniedFor = 15 * time.Minute
	// watchTimeout limits one read, and so the age of the counts.
	watchTimeout = 10 * time.Second
)

// WatchKeyPartitions reads the health of the cluster at an interval, until ctx ends. It lists no keys and creates no topic.
func (s *CoordinatorService) WatchKeyPartitions(ctx context.Context, interval time.Duration) {
	watch := s.inspector.NewWatch(max(deniedFor, 10*interval))
	for {
		last := new(watched)
		next := min(interval, time.Second)
		if s.cluster.Ready() {
			last = s.readHealth(ctx, watch)
			next = interval
		}
		s.watched.Store(last)
		select {
		case <-time.After(next):
		case <-ctx.Done():
			return
		}
	}
}

func (s *CoordinatorService) readHealth(ctx context.Context, watch *inspect.Watch) *watched {
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	ctx, end := s.memory.BeginCall(ctx)
	defer end() //nolint:errcheck // a read without memory counts nothing
	w := new(watched)
	view, err := watch.Read(ctx)
	if err != nil || view.Doubted() {
		return w
	}
	w.health.QuorumUp = !view.Evidence.Frozen
	w.health.QuorumKnown = view.Evidence.Frozen || showsQuorum(view)
	s.roster.Refresh(ctx)
	disks := s.roster.FailedDisks()
	for n := range view.Topics {
		if t := &view.Topics[n]; t.Size() > 0 {
			w.partitions = append(w.partitions, countPartitions(t, view.Brokers))
			disks = append(disks, t.FailedDisks()...)
		}
	}
	w.health.DiskFailed = map[int32]bool{}
	for _, node := range view.Brokers {
		w.health.DiskFailed[node] = slices.Contains(disks, node)
	}
	return w
}

// showsQuorum reports whether a read would have noticed an outage. Only the settings of topics need ZooKeeper.
func showsQuorum(view *inspect.View) bool {
	q := view.Quorum
	if q != nil && q.ZooKeeper {
		return slices.ContainsFunc(view.Topics, func(t inspect.Topic) bool { return t.MinInSync > 0 })
	}
	return q != nil && q.Voters != nil
}

func countPartitions(t *inspect.Topic, running []int32) KeyPartitions {
	k := KeyPartitions{KeyType: t.KeyType, CommitsKnown: t.MinInSync > 0, Led: map[int32]int{}}
	for _, node := range running {
		k.Led[node] = 0
	}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		switch t.Health(p) {
		case partitions.NoLeader, partitions.ListenerMissing:
			k.NoCoordinator++
			continue
		case partitions.LeaderSilent, partitions.Loading, partitions.NotServed:
			k.NotServed++
		case partitions.CannotCommit:
			k.CommitsFail++
		case partitions.NotChecked:
			k.NotChecked++
		case partitions.Healthy:
			k.Healthy++
		}
		k.Led[p.Leader]++
	}
	return k
}
