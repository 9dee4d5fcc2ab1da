package inspect

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// If a partition's leader changes during the health check, coordsvc must report the partition as not checked, and advise a
// retry. Here broker 2, the expected leader, answers NOT_COORDINATOR and points to broker 3. That counts as a change of
// leader only if fresh Metadata confirms it.
func TestCountingGroupsSuggestsARetryIfAPartitionLeaderChanged(t *testing.T) {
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
				// The leader hasn't changed, so NOT_COORDINATOR has another cause. For example, if the topic gained partitions
				// after broker 2 started, broker 2 maps the key in coordsvc's probe request to a different partition. The broker
				// may still serve its own partitions well, so coordsvc must report no problem.
				require.Empty(t, notSeen)
			}
		})
	}
}
