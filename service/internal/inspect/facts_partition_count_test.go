package inspect

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// setPartitionCount makes the broker s.stubs[broker] answer FindCoordinator as if the internal topic had the given number
// of partitions.
func (s *fakeCluster) setPartitionCount(broker int, count int32) {
	s.stubs[broker].SetCoordinator(func(t kafkawire.KeyType, key string) kafkawire.Coordinator {
		if p := partitions.Of(t, key, count); int(p) < len(s.stubs) {
			return kafkatest.CoordinatorAt(s.stubs[p].Broker())
		}
		return kafkawire.Coordinator{ErrorCode: kafkawire.ErrCoordinatorNotAvailable}
	})
}

func (s *fakeCluster) refuseLookups(code kafkawire.ErrorCode) {
	for _, stub := range s.stubs {
		stub.On(kafkawire.APIKeyFindCoordinator, kafkatest.Fail(code))
	}
}

func TestPartitionCountMismatchBetweenABrokerAndTheOffsetsTopicIsDetected(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*fakeCluster, *Topic)
		changed bool
		notSeen Cause
	}{
		"nothing has changed":          {change: func(*fakeCluster, *Topic) {}},
		"one broker has not restarted": {change: func(s *fakeCluster, _ *Topic) { s.setPartitionCount(2, 2) }, changed: true},
		"the topic was made too small": {change: func(s *fakeCluster, _ *Topic) { s.setPartitionCount(0, 6) }, changed: true},
		"another broker is frozen":     {change: func(s *fakeCluster, _ *Topic) { s.setPartitionCount(2, 2); s.stubs[0].Pause() }, changed: true},
		"a leader has moved":           {change: func(_ *fakeCluster, old *Topic) { old.Partitions[0].Leader = 2 }},
		"the brokers are starting":     {change: func(s *fakeCluster, _ *Topic) { s.refuseLookups(kafkawire.ErrCoordinatorNotAvailable) }},
		"an ACL denies the keys": {
			change: func(s *fakeCluster, _ *Topic) { s.refuseLookups(kafkawire.ErrGroupAuthorizationFailed) }, notSeen: missing(ACL{"DESCRIBE", "GROUP", "*"}),
		},
		"no broker responds": {
			change: func(s *fakeCluster, _ *Topic) { s.respondOnAllBrokers(kafkawire.APIKeyFindCoordinator, nil) }, notSeen: Cause{Text: lateText, Failed: true, late: true},
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				s := newFakeCluster(t)
				i, view := s.view(t)
				s.useLeadersAsCoordinators(t, i)
				c.change(s, &view.Topics[0])

				want := []Resize{{Topic: &view.Topics[0], Changed: c.changed, NotSeen: c.notSeen}}
				require.Equal(t, want, i.checkResizes(t.Context(), view, lookUp), "only the existing topic is checked, because a lookup would create the missing one")
				if c.notSeen.MissingACL != (ACL{}) {
					require.Equal(t, [][]string{{"coordsvc-probe-0"}}, s.stubs[0].Lookups(), "only one key is tried, because Kafka logs each denied key")
				}
			})
		})
	}
}

// Two brokers return errors when coordsvc checks whether they serve their groups. Broker 1 still uses an old partition
// count for __consumer_offsets, so it maps groups to other partitions and returns NOT_COORDINATOR. Broker 2 is still
// reading its groups from disk, and returns COORDINATOR_LOAD_IN_PROGRESS. Survey.Loading must list only broker 2.
func TestBrokerThatAnswersNotCoordinatorIsNotReportedAsLoading(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newFakeCluster(t)
		i := s.inspector(t)
		s.useLeadersAsCoordinators(t, i)
		s.setPartitionCount(0, 2)
		s.setProbeErrors(s.stubs[0], slices.Repeat([]kafkawire.ErrorCode{kafkawire.ErrNotCoordinator}, 100)...)
		s.setGroups(s.stubs[1], kafkawire.ErrCoordinatorLoadInProgress)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		f, err := i.Facts(ctx)
		require.NoError(t, err)
		i.Complete(ctx, f, f.Brokers, (*Topic).Leaders, lookUp)
		require.Equal(t, []int32{2}, f.Survey.Loading)
	})
}
