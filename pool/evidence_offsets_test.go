package pool

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// staleWithin is how soon the manual promises that a running service notices a stale broker.
const staleWithin = 30 * time.Second

// An offsetFunc returns the applied offset of a broker. The argument current is the offset of a healthy broker.
type offsetFunc func(node int32, current int64) int64

func healthyOffsets(_ int32, current int64) int64 { return current }

// A kraftCluster is a started pool and its brokers, which report applied offsets as an idle KRaft cluster does.
type kraftCluster struct {
	*Cluster
	stubs   []*kafkatest.Stub
	began   time.Time
	offsets atomic.Pointer[offsetFunc]
	dropsV3 atomic.Bool // the brokers close the connection at ApiVersions v3, as some proxies do
}

type kraftOptions struct {
	brokers   int // 3 if zero
	zooKeeper bool
	roundTrip time.Duration
	offsets   offsetFunc // healthyOffsets if nil
	adjust    []func(*Config)
}

func withKRaft(t *testing.T, o kraftOptions, test func(*testing.T, *kraftCluster)) {
	t.Helper()
	simulated(t, func(t *testing.T, network *kafkatest.Network) {
		k := &kraftCluster{began: time.Now()}
		k.report(healthyOffsets)
		if o.offsets != nil {
			k.report(o.offsets)
		}

		k.stubs = kafkatest.NewStubs(t, max(3, o.brokers), kafkatest.StubConfig{Network: network})
		for _, stub := range k.stubs {
			if o.zooKeeper {
				const leaderAndIsr = 4
				stub.SetAPI(leaderAndIsr, kafkawire.VersionRange{})
			}
			node := stub.Broker().NodeID
			answer := func(r *kafkatest.Request) {
				if r.Key == kafkawire.APIKeyAPIVersions && r.Version >= withFeatures && k.dropsV3.Load() {
					r.Conn.Close()
					return
				}
				resp := r.DefaultAnswer()
				if versions, ok := resp.(*kafkawire.APIVersionsResponse); ok {
					versions.FinalizedFeaturesEpoch = (*k.offsets.Load())(node, k.current())
				}
				r.Conn.Sleep(o.roundTrip)
				r.Reply(resp)
			}
			stub.On(kafkawire.APIKeyAPIVersions, answer)
			stub.On(kafkawire.APIKeyMetadata, answer)
			stub.On(kafkawire.APIKeyFindCoordinator, answer)
		}

		k.Cluster = newCluster(t, network, kafkatest.Addrs(k.stubs[:3]...), o.adjust...)
		k.Start()
		test(t, k)
	})
}

// current returns the offset of a healthy broker. An idle controller writes two records per second.
func (k *kraftCluster) current() int64 { return 1000 + time.Since(k.began).Milliseconds()/500 }

func (k *kraftCluster) report(offsets offsetFunc) { k.offsets.Store(&offsets) }

// stall makes broker 3 stop applying metadata.
func (k *kraftCluster) stall() {
	stalledAt := k.current()
	k.report(onBroker3(func(int64) int64 { return stalledAt }))
}

func onBroker3(offset func(current int64) int64) offsetFunc {
	return func(node int32, current int64) int64 {
		if node == 3 {
			return offset(current)
		}
		return current
	}
}

// choices returns the addresses that the pool chooses for callers that accept any broker. The callers come at different
// times, because at any one moment, the pool itself may be using a broker's only connection.
func (k *kraftCluster) choices(t *testing.T) map[string]bool {
	t.Helper()
	chosen := map[string]bool{}
	for range 3 {
		for range 2 * len(k.stubs) {
			lease := acquire(t, k.Cluster)
			chosen[lease.Addr()] = true
			lease.Release()
		}
		time.Sleep(100 * time.Millisecond)
	}
	return chosen
}

func (k *kraftCluster) requireNeverStale(t *testing.T) {
	t.Helper()
	require.Never(t, func() bool { return k.Outdated() != nil }, time.Minute, time.Second)
}

func (k *kraftCluster) requireAlwaysStale(t *testing.T, d time.Duration) {
	t.Helper()
	require.Never(t, func() bool { return !slices.Equal(k.Outdated(), []string{k.stubs[2].Addr()}) }, d, 500*time.Millisecond)
}

func TestStaleBrokerIsAvoidedUntilItCatchesUp(t *testing.T) {
	for name, options := range map[string]kraftOptions{
		"three brokers": {},
		"150 brokers":   {brokers: 150},
		"slow link":     {roundTrip: 400 * time.Millisecond},
		"no discovery":  {adjust: []func(*Config){withoutDiscovery}},
	} {
		// The worst moment for a stall is just after a round.
		for _, healthyFor := range []time.Duration{0, 2*offsetsInterval + time.Second} {
			t.Run(name+" after "+healthyFor.String(), func(t *testing.T) {
				withKRaft(t, options, func(t *testing.T, k *kraftCluster) {
					addr := k.stubs[2].Addr()
					time.Sleep(healthyFor)
					k.stall()
					time.Sleep(staleWithin)
					require.Equal(t, []string{addr}, k.Outdated())
					require.NotContains(t, k.choices(t), addr)

					k.report(healthyOffsets)
					time.Sleep(offsetsInterval + time.Second)
					require.Empty(t, k.Outdated())
				})
			})
		}
	}
}

func TestStaleBrokerStaysStaleWhileItIsStillCatchingUp(t *testing.T) {
	withKRaft(t, kraftOptions{}, func(t *testing.T, k *kraftCluster) {
		k.stall()
		time.Sleep(time.Minute)
		k.report(onBroker3(func(current int64) int64 { return current - 100 }))
		k.requireAlwaysStale(t, time.Minute)
	})
}

// Without discovery and SASL, nothing but ApiVersions is sent during a dial.
func TestStaleBrokerStaysStaleWhenItsConnectionIsReplaced(t *testing.T) {
	shortLifetime := func(cfg *Config) { cfg.MaxLifetime = 20 * time.Second }
	withKRaft(t, kraftOptions{adjust: []func(*Config){withoutDiscovery, shortLifetime}}, func(t *testing.T, k *kraftCluster) {
		k.stall()
		time.Sleep(2 * staleWithin)
		k.requireAlwaysStale(t, 10*time.Minute)
	})
}

// With metadata.max.idle.interval.ms=0, the offsets move only when the cluster changes.
func TestStaleBrokerIsFoundIfTheControllerWritesNoIdleRecords(t *testing.T) {
	idle := func(int32, int64) int64 { return 100 }
	withKRaft(t, kraftOptions{offsets: idle}, func(t *testing.T, k *kraftCluster) {
		k.requireNeverStale(t)
		k.report(func(node int32, _ int64) int64 { return map[int32]int64{1: 101, 2: 101, 3: 100}[node] })
		time.Sleep(staleWithin)
		require.NotContains(t, k.choices(t), k.stubs[2].Addr())

		k.report(func(node int32, _ int64) int64 { return map[int32]int64{1: 110, 2: 110, 3: 100}[node] })
		time.Sleep(staleWithin)
		require.Equal(t, []string{k.stubs[2].Addr()}, k.Outdated())
	})
}

// On this link, a broker often seems to be silent, because a request has waited for longer than lateAfter.
func TestStaleBrokerIsFoundWhileAllItsConnectionsAreBusyOnASlowLink(t *testing.T) {
	oneConnection := func(cfg *Config) { cfg.MaxConnectionsPerBroker = 1 }
	options := kraftOptions{roundTrip: 700 * time.Millisecond, adjust: []func(*Config){oneConnection}}
	for delay := time.Duration(0); delay < options.roundTrip; delay += 50 * time.Millisecond {
		withKRaft(t, options, func(t *testing.T, k *kraftCluster) {
			time.Sleep(offsetsInterval/2 + delay)
			k.stall()
			k.keepBusy(t, staleWithin)
			require.Equal(t, []string{k.stubs[2].Addr()}, k.Outdated(), delay)
		})
	}
}

// keepBusy sends lookups for d, from more callers than there are brokers.
func (k *kraftCluster) keepBusy(t *testing.T, d time.Duration) {
	end := time.Now().Add(d)
	var callers sync.WaitGroup
	for range len(k.stubs) + 1 {
		callers.Go(func() {
			for time.Now().Before(end) {
				if lease, err := k.Acquire(t.Context(), Want{}); err == nil {
					_, _ = lookup(t.Context(), lease, "orders")
					lease.Release()
				}
			}
		})
	}
	callers.Wait()
}

func TestStaleBrokerIsTheLastChoiceAndStaysMarked(t *testing.T) {
	withKRaft(t, kraftOptions{}, func(t *testing.T, k *kraftCluster) {
		addr := k.stubs[2].Addr()
		k.stall()
		time.Sleep(staleWithin)
		k.stubs[0].Down()
		k.stubs[1].Down()
		time.Sleep(time.Minute)
		require.Equal(t, map[string]bool{addr: true}, k.choices(t))
		require.Equal(t, []string{addr}, k.Outdated())
	})
}

// The bootstrap address could lead to any broker, and here it does lead to the stale one.
func TestLoadBalancerCountsAsStaleWhileABrokerIs(t *testing.T) {
	viaAlias := func(cfg *Config) {
		cfg.AddressMap = map[string]string{alias: cfg.Bootstrap[2]}
		cfg.Bootstrap = []string{alias}
	}
	withKRaft(t, kraftOptions{adjust: []func(*Config){viaAlias}}, func(t *testing.T, k *kraftCluster) {
		k.stall()
		time.Sleep(staleWithin)
		require.ElementsMatch(t, []string{alias, k.stubs[2].Addr()}, k.Outdated())

		k.report(healthyOffsets)
		time.Sleep(offsetsInterval)
		require.Empty(t, k.Outdated())
	})
}

// viaAliases makes the advertised addresses unreachable, and gives each of the first three brokers a bootstrap address.
func viaAliases(cfg *Config) {
	cfg.AddressMap = map[string]string{"broker-4:9092": "nowhere:9092"}
	for i, advertised := range cfg.Bootstrap {
		cfg.Bootstrap[i] = "alias-" + advertised
		cfg.AddressMap[cfg.Bootstrap[i]] = advertised
		cfg.AddressMap[advertised] = "nowhere:9092"
	}
}

func TestStaleBrokerIsFoundIfOnlyTheBootstrapAddressesWork(t *testing.T) {
	withKRaft(t, kraftOptions{brokers: 4, adjust: []func(*Config){viaAliases}}, func(t *testing.T, k *kraftCluster) {
		stale := "alias-" + k.stubs[2].Addr()
		formCluster(k.stubs[:3]...)
		time.Sleep(time.Minute)
		k.requireNeverStale(t)
		k.stall()
		time.Sleep(staleWithin)
		require.Equal(t, []string{stale}, k.Outdated())
		require.Len(t, k.choices(t), 2)

		formCluster(k.stubs...) // the pool doesn't know yet that it can't reach the new broker either
		require.Never(t, func() bool { return !slices.Contains(k.Outdated(), stale) }, time.Minute, time.Second)

		k.report(healthyOffsets)
		time.Sleep(offsetsInterval + time.Second)
		require.Empty(t, k.Outdated())
	})
}

// The pool stops reading the offsets of the bootstrap addresses, so it would never see this one recover.
func TestBootstrapAddressIsNoLongerStaleOnceTheAdvertisedAddressesWork(t *testing.T) {
	var isBlocked atomic.Bool
	isBlocked.Store(true)
	firewall := func(cfg *Config) {
		dial := cfg.Dial
		for i, advertised := range cfg.Bootstrap {
			cfg.Bootstrap[i] = "alias-" + advertised
		}
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			addr, isAlias := strings.CutPrefix(addr, "alias-")
			if !isAlias && isBlocked.Load() {
				addr = "nowhere:9092"
			}
			return dial(ctx, network, addr)
		}
	}
	withKRaft(t, kraftOptions{adjust: []func(*Config){firewall}}, func(t *testing.T, k *kraftCluster) {
		k.stall()
		time.Sleep(staleWithin)
		require.Len(t, k.Outdated(), 1)

		isBlocked.Store(false)
		time.Sleep(2 * time.Second)
		k.report(healthyOffsets)
		time.Sleep(staleWithin)
		require.Empty(t, k.Outdated())
	})
}

func TestNoBrokerIsStaleAfterThePoolHasStartedOver(t *testing.T) {
	withKRaft(t, kraftOptions{}, func(t *testing.T, k *kraftCluster) {
		k.stall()
		time.Sleep(staleWithin)
		require.NotEmpty(t, k.Outdated())

		for _, stub := range k.stubs {
			stub.Down()
		}
		time.Sleep(2 * rebootstrapAfter)

		require.Empty(t, k.Outdated())
	})
}

func TestPoolWarnsOnceAboutAStaleBroker(t *testing.T) {
	var log testenv.Buffer
	logging := func(cfg *Config) { cfg.Logger = slog.New(slog.NewTextHandler(&log, nil)) }
	withKRaft(t, kraftOptions{adjust: []func(*Config){logging}}, func(t *testing.T, k *kraftCluster) {
		k.requireNeverStale(t)
		require.NotContains(t, log.String(), "applying metadata")

		k.stall()
		time.Sleep(4 * staleWithin)
		require.Equal(t, 1, strings.Count(log.String(), "has stopped applying metadata"))
		require.Contains(t, log.String(), "the controllers")
	})
}

// The stale broker still has the broker list from before broker 4 joined.
func TestStaleBrokerDoesNotMakeANewBrokerLookCutOff(t *testing.T) {
	withKRaft(t, kraftOptions{brokers: 4}, func(t *testing.T, k *kraftCluster) {
		formCluster(k.stubs[:3]...)
		k.stall()
		time.Sleep(staleWithin)
		formCluster(k.stubs...)
		k.stubs[2].SetBrokers(k.stubs[0].Broker(), k.stubs[1].Broker(), k.stubs[2].Broker())
		k.requireAlwaysStale(t, time.Minute)
		require.Contains(t, k.choices(t), k.stubs[3].Addr())
	})
}

func TestHealthyBrokersAreNeverStale(t *testing.T) {
	stalled := onBroker3(func(int64) int64 { return 1 })
	for name, options := range map[string]kraftOptions{
		"three brokers":            {},
		"150 brokers":              {brokers: 150},
		"slow link":                {roundTrip: 400 * time.Millisecond},
		"a lag of eight seconds":   {offsets: onBroker3(func(current int64) int64 { return current - 16 })},
		"one broker reports none":  {offsets: onBroker3(func(int64) int64 { return 0 })},
		"a proxy caches offsets":   {offsets: func(node int32, _ int64) int64 { return 1000 * int64(node) }},
		"each proxy has a counter": {offsets: func(node int32, current int64) int64 { return 1000*int64(node) + current }},
		"counters at other rates":  {offsets: func(node int32, current int64) int64 { return 1 + (current-1000)*int64(node*node) }},
		"one offset jumps":         {offsets: onBroker3(func(current int64) int64 { return max(current, current/1040<<40) })},
		"random offsets": {offsets: func(node int32, current int64) int64 {
			return rand.New(rand.NewPCG(uint64(node), uint64(current))).Int64()
		}},
		"ZooKeeper":      {zooKeeper: true, offsets: stalled},
		"ApiVersions v2": {offsets: stalled, adjust: []func(*Config){func(cfg *Config) { cfg.MaxAPIVersions = new(kafkawire.Version(2)) }}},
	} {
		t.Run(name, func(t *testing.T) {
			withKRaft(t, options, func(t *testing.T, k *kraftCluster) { k.requireNeverStale(t) })
		})
	}
}

// In the new cluster, the offsets start again from a low value.
func TestNoBrokerIsStaleAfterTheClusterWasRecreated(t *testing.T) {
	for _, hasNewID := range []bool{false, true} {
		t.Run("new id: "+strconv.FormatBool(hasNewID), func(t *testing.T) {
			withKRaft(t, kraftOptions{}, func(t *testing.T, k *kraftCluster) {
				k.stall()
				time.Sleep(staleWithin)
				require.NotEmpty(t, k.Outdated())

				recreatedAt := k.current()
				k.report(func(_ int32, current int64) int64 { return 1 + current - recreatedAt })
				for _, stub := range k.stubs {
					if hasNewID {
						stub.SetClusterID("recreated")
					}
					stub.Disconnect()
				}
				time.Sleep(staleWithin)
				k.requireNeverStale(t)
				require.Len(t, k.choices(t), 3)
			})
		})
	}
}

// On a slow link, a round often begins while a ping is using the broker's only connection.
func TestOffsetsCostOneRequestPerRoundAndConnectionAndNoDial(t *testing.T) {
	const rounds = 30
	withKRaft(t, kraftOptions{roundTrip: 400 * time.Millisecond, adjust: []func(*Config){withoutDiscovery}}, func(t *testing.T, k *kraftCluster) {
		time.Sleep(2 * offsetsInterval) // past the trials for idle records
		time.Sleep(offsetsInterval / 2)
		stub := k.stubs[2]
		stub.Forget()
		accepted := stub.Accepted()
		open := stub.Open()
		time.Sleep(rounds * offsetsInterval)
		require.GreaterOrEqual(t, stub.Count(kafkawire.APIKeyAPIVersions), rounds-2)
		require.LessOrEqual(t, stub.Count(kafkawire.APIKeyAPIVersions), rounds*open)
		require.Equal(t, accepted, stub.Accepted())
	})
}

func TestCallersOffsetCountsAsAReadingOnlyIfItShowsTheFirstGrowth(t *testing.T) {
	for name, tc := range map[string]struct {
		offsets offsetFunc
		grows   bool
	}{
		"a healthy broker":    {healthyOffsets, true},
		"a stale broker":      {onBroker3(func(int64) int64 { return 999 }), false},
		"no offset at first":  {onBroker3(func(current int64) int64 { return current - 1000 }), false},
		"a decreasing offset": {onBroker3(func(current int64) int64 { return 2000 - current }), false},
	} {
		t.Run(name, func(t *testing.T) {
			withKRaft(t, kraftOptions{offsets: tc.offsets}, func(t *testing.T, k *kraftCluster) {
				lease, err := k.Acquire(t.Context(), Want{Addr: k.stubs[2].Addr()})
				require.NoError(t, err)
				defer lease.Release()
				read := func() progress {
					time.Sleep(tickWithin)
					_, err := lease.APIVersions(t.Context())
					require.NoError(t, err)
					k.mu.Lock()
					defer k.mu.Unlock()
					return lease.conn.progress
				}

				first := read()
				require.Equal(t, tc.grows, first.grows())
				require.Equal(t, first, read(), "callers must not postpone the pool's own reads")
			})
		})
	}
}

func TestRoundAndRefreshShareTheOnlyConnectionOfABroker(t *testing.T) {
	withKRaft(t, kraftOptions{roundTrip: 200 * time.Millisecond}, func(t *testing.T, k *kraftCluster) {
		k.stubs[1].Down()
		k.stubs[2].Down()
		formCluster(k.stubs[0])
		time.Sleep(10 * time.Minute)

		before := k.accepted()
		time.Sleep(30 * time.Minute)
		require.Equal(t, before, k.accepted())
		require.Equal(t, 1, k.stubs[0].Open())
	})
}

func TestRoundsGoOnWhileARefreshIsStuck(t *testing.T) {
	withKRaft(t, kraftOptions{adjust: []func(*Config){withoutDiscovery}}, func(t *testing.T, k *kraftCluster) {
		k.mu.Lock()
		k.discovery.running = &task{running: t.Context()} // without discovery, nothing ends this refresh
		k.mu.Unlock()

		k.stall()
		time.Sleep(staleWithin)

		require.Equal(t, []string{k.stubs[2].Addr()}, k.Outdated())
	})
}

func TestOffsetRequestDoesNotCountAsAWorkingLookup(t *testing.T) {
	withKRaft(t, kraftOptions{}, func(t *testing.T, k *kraftCluster) {
		k.mu.Lock()
		b := k.brokers[0]
		k.mu.Unlock()
		b.health.failedLookups.Store(1)
		time.Sleep(staleWithin)
		require.EqualValues(t, 1, b.health.failedLookups.Load())
	})
}

// The negotiation falls back to v0 behind such a proxy, so lookups work.
func TestProxyThatDropsApiVersionsV3DoesNotCostAConnectionInEveryRound(t *testing.T) {
	withKRaft(t, kraftOptions{}, func(t *testing.T, k *kraftCluster) {
		k.dropsV3.Store(true)
		time.Sleep(2 * time.Minute)

		accepted := k.stubs[2].Accepted()
		time.Sleep(time.Minute)
		require.Equal(t, accepted, k.stubs[2].Accepted())
	})
}

func TestStaleBrokerIsFoundAfterAProxyHasStoppedDroppingApiVersionsV3(t *testing.T) {
	shortLifetime := func(cfg *Config) { cfg.MaxLifetime = time.Minute }
	withKRaft(t, kraftOptions{adjust: []func(*Config){shortLifetime}}, func(t *testing.T, k *kraftCluster) {
		k.dropsV3.Store(true)
		time.Sleep(time.Minute)
		k.dropsV3.Store(false)
		time.Sleep(15 * time.Minute) // the pool remembers the negotiated version for a while
		k.stall()
		time.Sleep(staleWithin)
		require.Equal(t, []string{k.stubs[2].Addr()}, k.Outdated())
	})
}

// The fault closes a connection during the negotiation, and another during a round. That looks like a proxy that drops
// ApiVersions v3.
func TestStaleBrokerIsFoundSoonAfterAPassingFaultOfTheLink(t *testing.T) {
	withKRaft(t, kraftOptions{}, func(t *testing.T, k *kraftCluster) {
		time.Sleep(time.Minute)
		k.dropsV3.Store(true)
		time.Sleep(2 * offsetsInterval)
		k.dropsV3.Store(false)
		time.Sleep(time.Minute)

		k.stall()
		time.Sleep(staleWithin)
		require.Equal(t, []string{k.stubs[2].Addr()}, k.Outdated())
	})
}

// The other brokers stop before the pool has marked broker 3, but after they have reported higher offsets.
func TestLastBrokerIsStaleIfTheOthersWereAheadOfIt(t *testing.T) {
	withKRaft(t, kraftOptions{}, func(t *testing.T, k *kraftCluster) {
		k.report(onBroker3(func(current int64) int64 { return current - 100 }))
		k.requireNeverStale(t)

		stalledAt := k.current() - 100
		k.report(onBroker3(func(int64) int64 { return stalledAt }))
		k.stubs[0].Down()
		k.stubs[1].Down()
		time.Sleep(staleWithin)
		require.Equal(t, []string{k.stubs[2].Addr()}, k.Outdated())
	})
}
