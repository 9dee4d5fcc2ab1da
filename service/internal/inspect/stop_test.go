package inspect

import (
	"fmt"
	"runtime"
	"runtime/metrics"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

func TestOkToStop(t *testing.T) {
	isr := func(list ...int32) func(*script) {
		return func(s *script) {
			for i := range s.topics[1].Partitions {
				s.topics[1].Partitions[i].ISR = list
			}
		}
	}
	for name, c := range map[string]struct {
		change  func(*script)
		nodes   []int32
		verdict Verdict
		fates   []partitions.Fate // of the three partitions, led by brokers 1, 2 and 3
	}{
		"everything works": {func(*script) {}, []int32{2}, Safe, []partitions.Fate{partitions.Stays, partitions.Moves, partitions.Stays}},
		"two of three brokers": {func(*script) {}, []int32{2, 3}, NotSafe,
			[]partitions.Fate{partitions.CommitsFail, partitions.CommitsFail, partitions.CommitsFail}},
		"a replica is behind": {func(s *script) {
			isr(1, 2)(s)
			s.topics[1].Partitions[2].Leader = 1
			s.minInSync.Settings[0].Value = "1"
		}, []int32{2}, Wait, []partitions.Fate{partitions.Stays, partitions.Moves, partitions.Stays}},
		"a replica is behind, and two are needed": {func(s *script) {
			isr(1, 2)(s)
			s.topics[1].Partitions[2].Leader = 1
		}, []int32{2}, NotSafe, []partitions.Fate{partitions.CommitsFail, partitions.CommitsFail, partitions.CommitsFail}},
		"one replica": {func(s *script) {
			for i := range s.topics[1].Partitions {
				p := &s.topics[1].Partitions[i]
				p.Replicas, p.ISR = []int32{p.Leader}, []int32{p.Leader}
			}
		}, []int32{2}, NotSafe, []partitions.Fate{partitions.NoCoordinator}},
		"min.insync.replicas is hidden": {func(s *script) {
			s.minInSync = kafkawire.DescribedConfigs{ErrorCode: kafkawire.ErrTopicAuthorizationFailed}
		}, []int32{2}, Unknown, []partitions.Fate{partitions.Stays, partitions.Moves, partitions.Stays}},
		"the topic is hidden": {func(s *script) {
			s.topics[1] = kafkawire.MetadataTopic{Name: "__consumer_offsets", ErrorCode: kafkawire.ErrTopicAuthorizationFailed}
		}, []int32{2}, Unknown, nil},
		"Redpanda": {func(s *script) {
			for _, stub := range s.stubs {
				stub.SetClusterID("redpanda.1234")
			}
		}, []int32{2}, Unknown, nil},
		"a follower is dead, and Kafka has not noticed": {func(s *script) {
			s.topics[1].Partitions[2].Leader = 1
			s.stubs[2].Down()
		}, []int32{2}, Unknown, []partitions.Fate{partitions.Stays, partitions.Moves, partitions.Stays}},
		"another coordinator is loading": {func(s *script) {
			s.groups(s.stubs[0], kafkawire.ErrCoordinatorLoadInProgress)
		}, []int32{2}, Wait, []partitions.Fate{partitions.Stays, partitions.Moves, partitions.Stays}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript(t)
			for _, stub := range s.stubs {
				s.serves(stub)
			}
			c.change(s)
			i := s.inspector(t)
			r, err := i.OkToStop(t.Context(), c.nodes)
			require.NoError(t, err)
			var fates []partitions.Fate
			for _, p := range r.Partitions {
				fates = append(fates, p.Fate)
			}
			require.Equal(t, c.fates, fates)
			require.Equal(t, c.verdict, r.Verdict, "not seen: %q, lagging: %v, loading: %v", r.NotSeen, r.Lagging, r.Loading)
			require.Equal(t, c.verdict == Unknown, len(r.Undecided) > 0)
			if len(c.nodes) > 1 {
				return
			}
			view, err := i.View(t.Context(), kafkawire.KeyTypeGroup, kafkawire.KeyTypeTransaction, kafkawire.KeyTypeShare)
			require.NoError(t, err)
			each := StopEach(view, i.Survey(t.Context(), view, func(*Topic) []int32 { return nil }, view.Brokers))
			require.Equal(t, c.verdict, each[c.nodes[0]-1].Verdict, "StopEach")
		})
	}
}

// A broker runs before it leads its partitions. Until then, nobody knows how many groups they have.
func TestBrokerThatStarts(t *testing.T) {
	s := newScript(t)
	p := &s.topics[1].Partitions[1]
	p.Leader, p.Replicas, p.ISR = kafkawire.NoNode, []int32{2}, []int32{2}
	for _, stub := range s.stubs {
		s.serves(stub)
	}
	i := s.inspector(t)
	r, err := i.OkToStop(t.Context(), []int32{2})
	require.NoError(t, err)
	const want = "groups in 1 partition of __consumer_offsets without a leader: no broker lists them"
	require.Contains(t, r.NotSeen, want)
	_, notSeen, err := i.ListKeys(t.Context(), kafkawire.KeyTypeGroup, nil, nil)
	require.NoError(t, err)
	require.Contains(t, notSeen, want)
	_, notSeen, err = i.ListKeys(t.Context(), kafkawire.KeyTypeGroup, nil, []int32{0})
	require.NoError(t, err)
	require.NotContains(t, notSeen, want)
}

func TestOkToStopRefusesWrongBrokers(t *testing.T) {
	s := newScript(t)
	i := s.inspector(t)
	for _, c := range []struct {
		nodes []int32
		want  string
	}{
		{[]int32{1, 7}, "the cluster has no broker 7; running brokers: 1, 2 and 3"},
		{[]int32{3, 2, 1}, "no broker would remain; name fewer brokers than are running (1, 2 and 3)"},
	} {
		_, err := i.OkToStop(t.Context(), c.nodes)
		var wrong *WrongBrokersError
		require.ErrorAs(t, err, &wrong)
		require.Equal(t, c.want, wrong.Problem)
	}
	for _, stub := range s.stubs { // broker 3 goes down
		stub.SetBrokers(s.stubs[0].Broker(), s.stubs[1].Broker())
	}
	_, err := i.OkToStop(t.Context(), []int32{3})
	require.EqualError(t, err, "broker 3 is already down; running brokers: 1 and 2")

	s.topics = nil
	_, err = i.OkToStop(t.Context(), []int32{2})
	require.ErrorIs(t, err, ErrNoTopic)
}

// Keys that ACLs hide make the numbers incomplete, but do not change the verdict.
func TestHiddenKeysDoNotDecide(t *testing.T) {
	s := newScript(t)
	s.operations = 1 << 3
	s.groups(s.stubs[1], kafkawire.ErrNone, "test-group")
	r, err := s.inspector(t).OkToStop(t.Context(), []int32{2})
	require.NoError(t, err)
	require.Equal(t, Safe, r.Verdict)
	require.True(t, slices.Contains(r.NotSeen, "groups that ACLs may hide: grant coordsvc DESCRIBE on CLUSTER"), r.NotSeen)
}

// A cluster with 100,000 groups is normal. Here every broker lists its groups, because
// commits would fail in every partition.
func TestManyGroups(t *testing.T) {
	const groups = 100_000
	s := newScriptOf(t, 6)
	s.minInSync.Settings[0].Value = "3"
	i := s.inspector(t)
	_, view := s.view(t)
	listed := make(map[int32][]string)
	for n := range groups {
		name := fmt.Sprintf("a-group-with-28-characters-%06d", n)
		at := view.Topics[0].Of(name).Index
		listed[at] = append(listed[at], name)
	}
	for n, stub := range s.stubs {
		s.groups(stub, kafkawire.ErrNone, listed[int32(n)]...)
	}

	const limit = 3 * time.Second
	took := limit
	for attempt := 0; took >= limit && attempt < 3; attempt++ { // other programs may use the processors
		peak, began := watchHeap(t), time.Now()
		r, err := i.OkToStop(t.Context(), []int32{1, 4})
		took = time.Since(began)
		above := peak()
		require.NoError(t, err)
		require.Equal(t, NotSafe, r.Verdict)
		require.Len(t, r.Partitions, 6)
		for _, p := range r.Partitions {
			require.EqualValues(t, len(listed[p.Partition.Index]), p.Keys)
		}
		t.Logf("%d groups: %v, %d MiB above idle", groups, took, above>>20)
		require.Less(t, above, uint64(100<<20), "with the memory of the scripted brokers")
	}
	require.Less(t, took, limit)

	keys, _, err := i.ListKeys(t.Context(), kafkawire.KeyTypeGroup, nil, nil)
	require.NoError(t, err)
	require.Len(t, keys, groups)
}

// watchHeap samples the heap, with garbage that is not free yet, until the test calls the
// returned function. That returns the highest sample above the first one.
func watchHeap(t *testing.T) func() uint64 {
	t.Helper()
	sample := func() uint64 {
		heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
		metrics.Read(heap)
		return heap[0].Value.Uint64()
	}
	runtime.GC()
	idle := sample()
	stop, highest := make(chan struct{}), make(chan uint64)
	go func() {
		peak := idle
		for {
			peak = max(peak, sample())
			select {
			case <-stop:
				highest <- peak - idle
				return
			case <-time.After(time.Millisecond):
			}
		}
	}()
	return func() uint64 { close(stop); return <-highest }
}
