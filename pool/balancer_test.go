package pool

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A balancedCluster is a started pool that reaches its brokers only through a load balancer.
type balancedCluster struct {
	*Cluster
	stubs  []*kafkatest.Stub              // the first three form the cluster
	target atomic.Pointer[kafkatest.Stub] // the broker that gets new connections
}

// behindBalancer runs a test on a pool whose only connection leads to the first broker. New connections go to the second.
func behindBalancer(t *testing.T, test func(*testing.T, *balancedCluster)) {
	t.Helper()
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		b := &balancedCluster{stubs: kafkatest.NewStubs(t, 4, kafkatest.StubConfig{Network: network})}
		formCluster(b.stubs[:3]...)
		b.target.Store(b.stubs[0])
		b.Cluster = newCluster(t, network, []string{alias}, oneConnection, func(cfg *Config) {
			cfg.Dial = func(ctx context.Context, protocol, addr string) (net.Conn, error) {
				if addr != alias {
					return network.DialContext(ctx, protocol, "nowhere:9092")
				}
				return network.DialContext(ctx, protocol, b.target.Load().Addr())
			}
		})

		b.Start()
		time.Sleep(time.Minute)
		b.target.Store(b.stubs[1])
		test(t, b)
	})
}

func TestPoolLeavesACutOffBrokerIfOnlyALoadBalancerWorks(t *testing.T) {
	behindBalancer(t, func(t *testing.T, b *balancedCluster) {
		formCluster(b.stubs[1:3]...)
		time.Sleep(2 * visitEvery)
		require.Zero(t, b.stubs[0].Open())

		_, err := acquireAndLookup(t.Context(), b.Cluster, "orders")
		require.NoError(t, err)
		require.Equal(t, 1, b.stubs[1].Count(kafkawire.APIKeyFindCoordinator))

		b.target.Store(b.stubs[0]) // from now on, the visits reach the cut-off broker
		time.Sleep(5 * visitEvery)
		require.EqualValues(t, 1, b.Stats().Retired["reset"], "the pool stays with the healthy broker")
	})
}

func TestPoolKeepsItsConnectionThroughALoadBalancerWhileTheBrokersAgree(t *testing.T) {
	behindBalancer(t, func(t *testing.T, b *balancedCluster) {
		time.Sleep(5 * visitEvery)
		formCluster(b.stubs...)
		time.Sleep(5 * visitEvery)

		require.Zero(t, b.Stats().Retired["reset"])
	})
}

// A visit can see that a broker has left before the pool's own connection does.
func TestRestartsBehindALoadBalancerCostAtMostOneLoginEach(t *testing.T) {
	behindBalancer(t, func(t *testing.T, b *balancedCluster) {
		const restarts = 10
		dials := b.Stats().Dials["ok"]

		for range restarts {
			formCluster(b.stubs[:2]...)
			time.Sleep(3 * visitEvery)
			formCluster(b.stubs[:3]...)
			time.Sleep(visitEvery)
		}

		require.LessOrEqual(t, b.Stats().Dials["ok"]-dials, int64(restarts))
	})
}
