package pool

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestPaceTellsASlowBrokerFromADistantOne(t *testing.T) {
	const roundTrip = 20 * time.Millisecond
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network, Release: "2.8.2"})
		lease := acquire(t, newCluster(t, network, []string{stub.Addr()}))
		defer lease.Release()

		// The responses of a broker that needs no time per request arrive together.
		for _, perRequest := range []time.Duration{0, 100 * time.Millisecond, time.Millisecond} {
			stub.On(kafkawire.APIKeyFindCoordinator, kafkatest.Distant(roundTrip, kafkatest.After(perRequest, kafkatest.Default)))
			var requests []kafkawire.Request
			var responses []kafkawire.Response
			for range 10 {
				requests = append(requests, &kafkawire.FindCoordinatorRequest{Keys: []string{"orders"}})
				responses = append(responses, new(kafkawire.FindCoordinatorResponse))
			}
			_, err := lease.Exchange(t.Context(), requests, responses, lease.FindCoordinatorVersion(), len(requests))
			require.NoError(t, err)
			require.Equal(t, perRequest, lease.Pace())
			require.GreaterOrEqual(t, lease.Latency(), roundTrip)
		}
	})
}
