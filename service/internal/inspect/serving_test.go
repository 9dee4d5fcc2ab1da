package inspect

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// Broker 2 answers NOT_COORDINATOR for a partition that coordsvc thinks it leads, and points to broker 3. If broker 2's
// Metadata confirms a leader change, coordsvc must report the partition as not checked, and advise a retry.
func TestClusterHealthCheckSaysTryAgainIfAPartitionChangesLeader(t *testing.T) {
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
				// Broker 2 answered NOT_COORDINATOR, although it still leads the partition. A healthy broker can do that if it
				// hashes the key with an outdated partition count. So coordsvc reports no problem.
				require.Empty(t, notSeen)
			}
		})
	}
}
