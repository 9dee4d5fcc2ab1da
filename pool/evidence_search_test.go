package pool

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A roundRobin is a load balancer that gives each new connection to the next broker, starting with broker 3.
type roundRobin struct {
	dials  atomic.Int64
	sticks atomic.Bool // all new connections go to broker 3
}

// asOnlyWay makes the load balancer the only address that works.
func (r *roundRobin) asOnlyWay(cfg *Config) {
	dial, brokers := cfg.Dial, cfg.Bootstrap
	cfg.Bootstrap = []string{alias}
	cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr != alias {
			return dial(ctx, network, "nowhere:9092")
		}
		next := (r.dials.Add(1) + 1) % 3
		if r.sticks.Load() {
			next = 2
		}
		return dial(ctx, network, brokers[next])
	}
}

// viaOneName gives the brokers one name with three IP addresses, of which broker 3 has the first.
func viaOneName(cfg *Config) {
	dial := cfg.Dial
	brokers := map[string]string{"10.0.0.1:9092": cfg.Bootstrap[2], "10.0.0.2:9092": cfg.Bootstrap[0], "10.0.0.3:9092": cfg.Bootstrap[1]}
	cfg.Bootstrap = []string{"kafka.example:9092"}
	cfg.BootstrapOnly = true
	cfg.LookupHost = func(context.Context, string) ([]string, error) {
		return strings.Fields("10.0.0.1 10.0.0.2 10.0.0.3"), nil
	}
	cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		return dial(ctx, network, brokers[addr])
	}
}

// lookUpOn sends a lookup on each of n connections, which it holds at the same time.
func (k *kraftCluster) lookUpOn(t *testing.T, n int) {
	t.Helper()
	leases := make([]*Lease, n)
	for i := range leases {
		leases[i] = acquire(t, k.Cluster)
		_, err := lookup(t.Context(), leases[i], "orders")
		require.NoError(t, err)
	}
	for _, lease := range leases {
		lease.Release()
	}
}

func TestPoolLeavesAStaleBrokerIfOnlyOneAddressWorks(t *testing.T) {
	for name, newOptions := range map[string]func() kraftOptions{
		"load balancer": func() kraftOptions { return kraftOptions{adjust: []func(*Config){new(roundRobin).asOnlyWay}} },
		"no discovery": func() kraftOptions {
			return kraftOptions{adjust: []func(*Config){new(roundRobin).asOnlyWay, withoutDiscovery}}
		},
		"slow link": func() kraftOptions {
			// The test holds every connection at once. Each dial that leads to the stale broker keeps the last place taken
			// until the offset has had time to grow, and that can happen twice in a row.
			waitsLonger := func(cfg *Config) { cfg.AcquireTimeout = 4 * time.Second }
			return kraftOptions{roundTrip: 200 * time.Millisecond, adjust: []func(*Config){new(roundRobin).asOnlyWay, waitsLonger}}
		},
		"several IP addresses": func() kraftOptions { return kraftOptions{adjust: []func(*Config){viaOneName}} },
	} {
		for _, healthyFor := range []time.Duration{0, 4*offsetsInterval + time.Second} {
			t.Run(name+" after "+healthyFor.String(), func(t *testing.T) {
				for _, connections := range []int{1, 3} {
					withKRaft(t, newOptions(), func(t *testing.T, k *kraftCluster) {
						k.lookUpOn(t, connections)
						time.Sleep(healthyFor)
						k.stall()
						time.Sleep(staleWithin)

						k.stubs[2].Forget()
						k.lookUpOn(t, 4)
						require.Zero(t, k.stubs[2].Count(kafkawire.APIKeyFindCoordinator), "%d connections", connections)
						require.Empty(t, k.Outdated())
						require.False(t, k.StandsStill())
					})
				}
			})
		}
	}
}

// The load balancer leads to the stale broker too, and the pool has never seen an offset grow.
func TestOnlyAdvertisedAddressIsStaleOnceALoadBalancerShowsAHigherOffset(t *testing.T) {
	balancer := new(roundRobin)
	balancer.sticks.Store(true)
	reachesBroker3 := func(cfg *Config) {
		direct, advertised := cfg.Dial, cfg.Bootstrap[2]
		balancer.asOnlyWay(cfg)
		balanced := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == advertised {
				return direct(ctx, network, addr)
			}
			return balanced(ctx, network, addr)
		}
	}
	withKRaft(t, kraftOptions{adjust: []func(*Config){reachesBroker3}}, func(t *testing.T, k *kraftCluster) {
		k.stall()
		time.Sleep(2*offsetsInterval + time.Second)
		require.Empty(t, k.Outdated())

		balancer.sticks.Store(false)
		time.Sleep(2 * offsetsInterval) // the next search finds the offset, and the next round shows that it grows
		require.Equal(t, []string{k.stubs[2].Addr()}, k.Outdated())
	})
}

func TestHealthyConnectionsThroughALoadBalancerStayOpenUntilTheyAreIdle(t *testing.T) {
	balancer := new(roundRobin)
	lagging := onBroker3(func(current int64) int64 { return current - 10 })
	withKRaft(t, kraftOptions{offsets: lagging, adjust: []func(*Config){balancer.asOnlyWay, withoutDiscovery}}, func(t *testing.T, k *kraftCluster) {
		for range 100 {
			k.lookUpOn(t, 3)
			time.Sleep(time.Second)
		}
		dials := balancer.dials.Load()
		require.LessOrEqual(t, dials, int64(k.cfg.MaxConnectionsPerBroker))

		time.Sleep(2 * k.cfg.MaxIdleTime)
		require.Equal(t, dials, balancer.dials.Load())
		require.Equal(t, 1, k.stubs[0].Open()+k.stubs[1].Open()+k.stubs[2].Open())
	})
}

// The pool can't tell this broker from a restored cluster that has lost its quorum, so the floor ends and a warning stays.
func TestLoadBalancerThatLeadsOnlyToABrokerBelowTheFloorIsNeverBelievedWithoutAWarning(t *testing.T) {
	balancer := new(roundRobin)
	balancer.dials.Store(1) // the first connection leads to broker 1
	withKRaft(t, kraftOptions{adjust: []func(*Config){balancer.asOnlyWay, withoutDiscovery, oneConnection}}, func(t *testing.T, k *kraftCluster) {
		k.stall()
		time.Sleep(time.Minute)
		balancer.sticks.Store(true)
		k.stubs[0].Disconnect()
		time.Sleep(2 * pingInterval)
		require.Never(t, func() bool { return k.Outdated() == nil }, floorOutlasts-3*pingInterval, time.Second)
		require.Never(t, func() bool { return !k.StandsStill() }, 5*time.Minute, time.Second)
		require.Empty(t, k.Outdated())

		balancer.sticks.Store(false)
		time.Sleep(maxSearchPause + staleWithin)
		require.False(t, k.StandsStill())
		require.Empty(t, k.Outdated())
	})
}

func TestLoadBalancerIsSoonTrustedAfterTheClusterWasRecreated(t *testing.T) {
	withKRaft(t, kraftOptions{adjust: []func(*Config){new(roundRobin).asOnlyWay, withoutDiscovery}}, func(t *testing.T, k *kraftCluster) {
		time.Sleep(time.Minute)
		recreatedAt := k.current()
		k.report(func(_ int32, current int64) int64 { return 1 + current - recreatedAt })
		for _, stub := range k.stubs {
			stub.Disconnect()
		}

		time.Sleep(time.Second)
		k.lookUpOn(t, 1)
		time.Sleep(tickWithin + time.Second)
		k.requireNeverStale(t)
	})
}

func TestPoolUsesAnAliasOnlyAsASecondChoiceIfOneAdvertisedAddressWorks(t *testing.T) {
	reachesBroker3 := func(cfg *Config) {
		advertised := cfg.Bootstrap[2]
		viaAliases(cfg)
		delete(cfg.AddressMap, advertised)
	}
	withKRaft(t, kraftOptions{adjust: []func(*Config){reachesBroker3}}, func(t *testing.T, k *kraftCluster) {
		advertised := k.stubs[2].Addr()
		time.Sleep(time.Minute)
		require.Equal(t, map[string]bool{advertised: true}, k.choices(t))

		retry, err := k.Acquire(t.Context(), Want{Avoid: []string{advertised}})
		require.NoError(t, err)
		require.NotEqual(t, advertised, retry.Addr())
		retry.Release()

		k.stall()
		time.Sleep(staleWithin)
		require.Equal(t, map[string]bool{"alias-" + k.stubs[0].Addr(): true, "alias-" + k.stubs[1].Addr(): true}, k.choices(t))
	})
}

// A request that gets no response is repeated on a new connection, and here that one leads to the stale broker.
func TestSilentConnectionIsNotReplacedByOneBelowTheFloor(t *testing.T) {
	balancer := new(roundRobin)
	balancer.dials.Store(1) // the first connection leads to broker 1
	withKRaft(t, kraftOptions{adjust: []func(*Config){balancer.asOnlyWay, withoutDiscovery, oneConnection}}, func(t *testing.T, k *kraftCluster) {
		k.stall()
		time.Sleep(time.Minute)
		balancer.sticks.Store(true)
		k.stubs[0].On(kafkawire.APIKeyAPIVersions, func(*kafkatest.Request) {})

		time.Sleep(staleWithin)
		require.Equal(t, []string{alias}, k.Outdated())
	})
}

// Without discovery, the pool keeps the address of a broker that only the old cluster had.
func TestOffsetOfTheOldClusterDoesNotCountAfterTheClusterWasRecreated(t *testing.T) {
	withKRaft(t, kraftOptions{adjust: []func(*Config){withoutDiscovery}}, func(t *testing.T, k *kraftCluster) {
		time.Sleep(time.Minute)
		recreatedAt := k.current()
		k.report(func(_ int32, current int64) int64 { return 1 + current - recreatedAt })
		k.stubs[0].Disconnect()
		k.stubs[1].Disconnect()
		k.stubs[2].Down()
		time.Sleep(time.Minute)

		lostAt := k.current() - recreatedAt
		k.report(func(int32, int64) int64 { return 1 + lostAt })
		k.requireNeverStale(t)
		require.True(t, k.StandsStill())
	})
}
