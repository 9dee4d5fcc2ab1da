package inspect

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// Metadata lists broker 2 as a partition's leader, but broker 2 says that broker 3 is the coordinator. If the leader has
// just changed, coordsvc must report the partition as not checked. If it hasn't, broker 2 is only hashing keys with a
// different partition count, and coordsvc must report the partition as healthy.
func TestHealthCheckDistinguishesALeaderChangeFromAWrongPartitionCount(t *testing.T) {
	for moved, want := range map[bool]partitions.Health{true: partitions.NotChecked, false: partitions.Healthy} {
		simulate(t, func(t *testing.T) {
			s := newFakeCluster(t)
			i, view := s.view(t)
			s.setProbeErrors(s.stubs[1], kafkawire.ErrNotCoordinator)
			s.stubs[1].On(kafkawire.APIKeyFindCoordinator, func(r *kafkatest.Request) {
				resp := r.DefaultAnswer().(*kafkawire.FindCoordinatorResponse)
				resp.Coordinators[0].NodeID = 3
				r.Reply(resp)
			})
			if moved {
				s.setKnownBrokers(2, 3, 2, 1)
			}

			_, notSeen := s.count(t, i, view, 5*time.Second)

			topic := &view.Topics[0]
			require.Equal(t, want, topic.Health(&topic.Partitions[1]))
			if moved {
				require.Equal(t, []string{"groups of broker 2: it no longer leads __consumer_offsets-1; try again"}, notSeen)
			} else {
				require.Empty(t, notSeen)
			}
		})
	}
}
