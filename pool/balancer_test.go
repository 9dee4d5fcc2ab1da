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

// A visit sees that a broker has left before the pool's own connection does, because that connection's broker is slow.
func TestRestartBehindALoadBalancerCostsOneReconnect(t *testing.T) {
	behindBalancer(t, func(t *testing.T, b *balancedCluster) {
		dials := b.Stats().Dials["ok"]

		formCluster(b.stubs[:2]...)
		b.stubs[0].SetBrokers(b.stubs[0].Broker(), b.stubs[1].Broker(), b.stubs[2].Broker())
		time.Sleep(5 * visitEvery)
		formCluster(b.stubs[:3]...)
		time.Sleep(5 * visitEvery)

		require.Equal(t, dials+1, b.Stats().Dials["ok"])
	})
}

// In each case, the visits reach a broker whose list lacks broker 3.
func TestPoolReconnectsThroughALoadBalancerOnlyForANewerList(t *testing.T) {
	for name, c := range map[string]struct {
		ours, visited int64
		reconnects    int64
	}{
		"the offsets are the same":     {ours: 200, visited: 200, reconnects: 1},
		"the visited broker is stale":  {ours: 200, visited: 100, reconnects: 0},
		"the visit shows us no offset": {ours: 200, visited: -1, reconnects: 1},
	} {
		t.Run(name, func(t *testing.T) {
			behindBalancer(t, func(t *testing.T, b *balancedCluster) {
				reportOffset(b.stubs[0], c.ours)
				reportOffset(b.stubs[1], c.visited)
				time.Sleep(2 * offsetsInterval)

				b.stubs[1].SetBrokers(b.stubs[0].Broker(), b.stubs[1].Broker())
				time.Sleep(5 * visitEvery)

				require.Equal(t, c.reconnects, b.Stats().Retired["reset"])
			})
		})
	}
}

func reportOffset(stub *kafkatest.Stub, offset int64) {
	stub.On(kafkawire.APIKeyAPIVersions, func(r *kafkatest.Request) {
		resp := r.DefaultAnswer().(*kafkawire.APIVersionsResponse)
		resp.FinalizedFeaturesEpoch = offset
		r.Reply(resp)
	})
}
