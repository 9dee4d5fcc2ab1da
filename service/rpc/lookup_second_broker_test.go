package rpc

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// bootstrapAtBroker3 makes kafka.brokers a list of addresses that all lead to broker 3.
func bootstrapAtBroker3(addrs ...string) func(*pool.Config) {
	return func(cfg *pool.Config) {
		cfg.Bootstrap = addrs
		cfg.AddressMap = map[string]string{"a:1": brokerAddr(3), "b:1": brokerAddr(3)}
	}
}

var waysToBroker3 = map[string]func(*pool.Config){
	"its own address": bootstrapAtBroker3(brokerAddr(3)),
	"an alias":        bootstrapAtBroker3("a:1"),
	"two aliases":     bootstrapAtBroker3("a:1", "b:1"),
	"both":            bootstrapAtBroker3("a:1", brokerAddr(3)),
}

// layoutWithOffsets returns a cluster in which offsetOf changes what each broker has applied. The brokers that it puts
// behind name broker 3 as the coordinator.
func layoutWithOffsets(offsetOf func(node int32, current int64) int64) democluster.Layout {
	const farAhead = 10_000
	layout := democluster.Scene("staging")
	layout.Alter = func(node int32, resp kafkawire.Response) {
		switch resp := resp.(type) {
		case *kafkawire.APIVersionsResponse:
			resp.FinalizedFeaturesEpoch = offsetOf(node, farAhead+resp.FinalizedFeaturesEpoch)
		case *kafkawire.FindCoordinatorResponse:
			if offsetOf(node, farAhead) < farAhead {
				resp.Coordinators[0].NodeID = 3
				resp.Coordinators[0].Host = "broker-3"
			}
		}
	}
	return layout
}

func TestFirstLookupHearsABrokerThatIsOnlyAdvertised(t *testing.T) {
	faults := map[string]func(node int32, current int64) int64{
		"broker 3 is stale": func(node int32, current int64) int64 {
			return map[int32]int64{1: current, 2: current, 3: 100}[node]
		},
		"brokers 1 and 3 are stale": func(node int32, current int64) int64 {
			return map[int32]int64{1: 100, 2: current, 3: 100}[node]
		},
	}
	for fault, offsetOf := range faults {
		for way, choice := range waysToBroker3 {
			t.Run(fault+","+way, func(t *testing.T) {
				onEachLink(t, layoutWithOffsets(offsetOf), func(t *testing.T, l *link) {
					resp := lookUpKey(t, l.service(t, choice))
					require.EqualValues(t, 2, resp.GetResult().GetCoordinator().GetNodeId())
					require.Empty(t, resp.GetWarning())
				})
			})
		}
	}
}

func TestFirstLookupIsRepeatedIfItsBrokerAdvancesButIsFarBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var records atomic.Int64
		layout := layoutWithOffsets(func(node int32, current int64) int64 {
			return map[int32]int64{1: current, 2: current, 3: records.Add(1)}[node]
		})
		s := newLink(t, layout, 20*time.Millisecond).service(t, bootstrapAtBroker3("a:1"))
		require.EqualValues(t, 2, lookUpKey(t, s).GetResult().GetCoordinator().GetNodeId())
	})
}

func TestFirstLookupWaitsForADistantBrokerThatIsAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		layout := layoutWithOffsets(func(node int32, current int64) int64 {
			return map[int32]int64{1: current, 2: current, 3: 100}[node]
		})
		near := newLink(t, layout, time.Millisecond)
		far := &link{network: near.network, roundTrip: 200 * time.Millisecond}
		s := near.service(t, bootstrapAtBroker3("a:1"), func(cfg *pool.Config) {
			cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
				if addr == brokerAddr(3) {
					return near.dial(ctx, network, addr)
				}
				return far.dial(ctx, network, addr)
			}
		})
		require.EqualValues(t, 2, lookUpKey(t, s).GetResult().GetCoordinator().GetNodeId())
	})
}

func TestFirstLookupNeedsNoSecondBroker(t *testing.T) {
	tests := map[string]struct {
		fault   func(*link, int32)
		maxWait time.Duration
	}{
		"the others refuse connections": {(*link).kill, 20 * time.Millisecond},
		"the others hang up":            {(*link).hangUp, 20 * time.Millisecond},
		"the others are silent":         {(*link).dropPackets, 520 * time.Millisecond},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLink(t, democluster.Scene("staging"), time.Millisecond)
				test.fault(l, 1)
				test.fault(l, 2)
				s := l.service(t, bootstrapAtBroker3("a:1"))

				for _, limit := range []time.Duration{test.maxWait, 5 * time.Millisecond} {
					began := time.Now()
					resp := lookUpKey(t, s)
					require.Less(t, time.Since(began), limit)
					require.EqualValues(t, 2, resp.GetResult().GetCoordinator().GetNodeId())
					require.Empty(t, resp.GetWarning())
					require.Empty(t, resp.GetResult().GetWarning())
				}
			})
		})
	}
}

// Behind a port-forward, an advertised address can lead to the user's own Kafka, which has a higher offset.
func TestFirstLookupIgnoresTheOffsetOfAnotherCluster(t *testing.T) {
	layout := democluster.Scene("staging")
	layout.Alter = func(node int32, resp kafkawire.Response) {
		if node == 3 {
			return
		}
		switch resp := resp.(type) {
		case *kafkawire.APIVersionsResponse:
			resp.FinalizedFeaturesEpoch += 10_000
		case *kafkawire.MetadataResponse:
			resp.ClusterID = "other"
		case *kafkawire.FindCoordinatorResponse:
			resp.Coordinators[0].NodeID = 1
		}
	}
	onEachLink(t, layout, func(t *testing.T, l *link) {
		resp := lookUpKey(t, l.service(t, bootstrapAtBroker3("a:1")))
		require.EqualValues(t, 2, resp.GetResult().GetCoordinator().GetNodeId())
		require.Empty(t, resp.GetWarning())
	})
}

// A dial takes two round trips here, and the lookup and the Metadata request one each. The other brokers need two more to
// report their offsets, and the first broker one to report its own again. A second connection to it can cause a repeat.
func TestFirstLookupInAHealthyClusterWaitsForNoOtherLogin(t *testing.T) {
	for _, brokers := range []int32{3, 150} {
		for _, roundTrip := range []time.Duration{20 * time.Millisecond, 300 * time.Millisecond} {
			t.Run(fmt.Sprintf("%d brokers,%v", brokers, roundTrip), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					layout := democluster.Layout{Brokers: brokers}
					layout.Alter = func(_ int32, resp kafkawire.Response) {
						if versions, ok := resp.(*kafkawire.APIVersionsResponse); ok {
							versions.FinalizedFeaturesEpoch = time.Now().UnixMilli() / 10 // a busy cluster
						}
					}
					l := newLink(t, layout, roundTrip)
					l.loseRequests(func(addr string, key kafkawire.APIKey) bool { // no other dial can end
						return addr != brokerAddr(3) && key != kafkawire.APIKeyAPIVersions
					})
					s := l.service(t, bootstrapAtBroker3("a:1"))

					began := time.Now()
					lookUpKey(t, s)
					require.LessOrEqual(t, time.Since(began), 8*roundTrip)
				})
			})
		}
	}
}

func TestFirstLookupDoesNotWaitIfThereIsNothingToCompare(t *testing.T) {
	const roundTrip = 200 * time.Millisecond
	tests := map[string]struct {
		layout        democluster.Layout
		bootstrapOnly bool
	}{
		"one broker":   {layout: democluster.Layout{Brokers: 1}},
		"no offsets":   {layout: layoutWithOffsets(func(int32, int64) int64 { return -1 })},
		"no discovery": {layout: democluster.Scene("staging"), bootstrapOnly: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newLink(t, test.layout, roundTrip).service(t, func(cfg *pool.Config) {
					cfg.Bootstrap = []string{"a:1"}
					cfg.AddressMap = map[string]string{"a:1": brokerAddr(1)}
					cfg.BootstrapOnly = test.bootstrapOnly
				})

				began := time.Now()
				lookUpKey(t, s)
				require.LessOrEqual(t, time.Since(began), 4*roundTrip, "a dial, Metadata and the lookup")
			})
		})
	}
}

func TestOnlyLookupsWaitForTheOffsetOfASilentBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLink(t, democluster.Scene("staging"), time.Millisecond)
		l.dropPackets(1)
		s := l.service(t, bootstrapAtBroker3("a:1"))
		require.Eventually(t, s.cluster.Ready, time.Minute, time.Millisecond)

		s.cluster.CheckBootstrap(t.Context())
		require.False(t, s.cluster.IsChecked())
		s.cluster.CheckOffsets(t.Context())
		require.True(t, s.cluster.IsChecked())
	})
}

func TestFirstLookupFindsTheFreshestOfThreeBrokersAtAnyDistance(t *testing.T) {
	for seed := range uint64(40) {
		synctest.Test(t, func(t *testing.T) {
			var applied atomic.Int64 // broker 3 is far behind, but keeps advancing
			layout := layoutWithOffsets(func(node int32, current int64) int64 {
				return map[int32]int64{1: 5000, 2: current, 3: 100 + applied.Add(1)}[node]
			})
			l := newLink(t, layout, time.Millisecond)

			random := rand.New(rand.NewPCG(seed, 1))
			links := map[string]*link{}
			for _, node := range []int32{1, 2, 3} {
				links[brokerAddr(node)] = &link{network: l.network, roundTrip: time.Duration(1+random.IntN(100)) * time.Millisecond}
			}
			overOwnLinks := func(cfg *pool.Config) {
				cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
					return links[addr].dial(ctx, network, addr)
				}
			}

			resp := lookUpKey(t, l.service(t, bootstrapAtBroker3("a:1"), overOwnLinks))
			require.EqualValues(t, 2, resp.GetResult().GetCoordinator().GetNodeId(), "seed %d", seed)
		})
	}
}
