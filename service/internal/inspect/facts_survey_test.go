package inspect

import (
	"fmt"
	"runtime"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// survey runs [Inspector.Survey] on all brokers. It counts groups only on the brokers with the given node ids.
func survey(t testing.TB, i *Inspector, counted ...int32) (*Survey, error) {
	view, err := i.View(t.Context(), kafkawire.KeyTypeGroup)
	if err != nil {
		return nil, err
	}
	return i.Survey(t.Context(), view, func(*Topic) partitions.Nodes { return counted }, view.Brokers), nil
}

func TestUnresponsiveBrokersAndBrokersStillLoadingGroupsAreDetected(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newFakeCluster(t)
		s.setGroups(s.stubs[0], kafkawire.ErrCoordinatorLoadInProgress)
		s.setProbeErrors(s.stubs[1])
		s.stubs[2].Down()
		i, view := s.view(t)
		got := i.Survey(t.Context(), view, func(*Topic) partitions.Nodes { return partitions.Nodes{2} }, view.Brokers)
		require.Equal(t, []int32{1}, got.Loading)
		require.Equal(t, partitions.Nodes{3}, view.Evidence.In(partitions.BrokerSilent))
	})
}

// Partition 1 has no leader although its only replica, broker 2, is up, as happens just after a restart. Kafka can't list
// the groups of a partition without a leader.
func TestListKeysWarnsIfARequestedPartitionHasNoLeader(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newFakeCluster(t)
		p := &s.topics[1].Partitions[1]
		p.Leader, p.Replicas, p.ISR = kafkawire.NoNode, []int32{2}, []int32{2}
		for _, stub := range s.stubs {
			s.setProbeErrors(stub)
		}
		i := s.inspector(t)
		const want = "groups in __consumer_offsets-1: Kafka can't list them while this partition has no leader"
		_, notSeen, err := listedGroups(t, i, nil, nil)
		require.NoError(t, err)
		require.Contains(t, gapTexts(notSeen), want)
		_, notSeen, err = listedGroups(t, i, nil, []int32{0})
		require.NoError(t, err)
		require.NotContains(t, gapTexts(notSeen), want)
	})
}

func TestMissingACLIsReportedWhenGroupsCannotBeListed(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newFakeCluster(t)
		s.operations = 1 << 3
		s.setGroups(s.stubs[1], kafkawire.ErrClusterAuthorizationFailed)
		got, err := survey(t, s.inspector(t), 2)
		require.NoError(t, err)
		gaps := got.Counts[kafkawire.KeyTypeGroup].Gaps
		require.Equal(t, []string{"groups of broker 2: grant coordsvc DESCRIBE on CLUSTER", "groups that ACLs may hide: grant coordsvc DESCRIBE on CLUSTER"}, gapTexts(gaps))
		for _, gap := range gaps {
			require.Equal(t, ACL{"DESCRIBE", "CLUSTER", ""}, gap.Cause.MissingACL)
		}
	})
}

// manyGroups is a realistic number of consumer groups for a large cluster.
const manyGroups = 100_000

// withManyGroups starts six brokers that have manyGroups groups in total. It returns an Inspector, a View of the cluster,
// and the group names by partition.
func withManyGroups(t testing.TB) (*Inspector, *View, map[int32][]string) {
	s := newFakeClusterOf(t, 6)
	i := s.inspector(t)
	_, view := s.view(t)
	listed := make(map[int32][]string)
	for n := range manyGroups {
		name := fmt.Sprintf("a-group-with-28-characters-%06d", n)
		at := view.Topics[0].Of(name).Index
		listed[at] = append(listed[at], name)
	}
	for n, stub := range s.stubs {
		s.setGroups(stub, kafkawire.ErrNone, listed[int32(n)]...)
	}
	return i, view, listed
}

func BenchmarkSurveyOfManyGroups(b *testing.B) {
	i, view, _ := withManyGroups(b)
	peak := watchHeap()
	for b.Loop() {
		_, err := survey(b, i, view.Brokers...)
		require.NoError(b, err)
	}
	b.ReportMetric(float64(peak())/(1<<20), "peak-heap-MiB") // includes the memory of the stub brokers
}

func Test100000GroupsAreCountedAndListed(t *testing.T) {
	simulate(t, func(t *testing.T) {
		i, view, listed := withManyGroups(t)
		r, err := survey(t, i, view.Brokers...)
		require.NoError(t, err)
		for index := range int32(6) {
			require.EqualValues(t, len(listed[index]), r.Counts[kafkawire.KeyTypeGroup].Keys[index])
		}

		keys, _, err := listedGroups(t, i, nil, nil)
		require.NoError(t, err)
		require.Len(t, keys, manyGroups)
	})
}

// watchHeap starts sampling the heap size, including garbage that has not been collected yet. The returned function stops
// the sampling, and returns the peak growth in bytes.
func watchHeap() func() uint64 {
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
