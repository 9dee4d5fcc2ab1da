package rpc

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/suggestions"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

// In these tests, the first connection leads to broker 3, which names itself as the coordinator if it is behind. The others
// name broker 2. They report their offsets at once, but the rest of their first connections is slow.

func broker3IsStale(node int32, current int64) int64 {
	return map[int32]int64{1: current, 2: current, 3: 100}[node]
}

// A slowLogin is a connection whose first request after ApiVersions waits, as if a login came before it.
type slowLogin struct {
	net.Conn
	delay     time.Duration
	hasWaited bool
}

func (c *slowLogin) Write(p []byte) (int, error) {
	if c.hasWaited || kafkawire.APIKey(p[5]) == kafkawire.APIKeyAPIVersions {
		return c.Conn.Write(p)
	}
	c.hasWaited = true
	data := bytes.Clone(p)
	time.AfterFunc(c.delay, func() { _, _ = c.Conn.Write(data) })
	return len(p), nil
}

// withSlowLogins delays the login of each connection to brokers 1 and 2.
func withSlowLogins(delayAt func(addr string) time.Duration) func(*pool.Config) {
	return func(cfg *pool.Config) {
		dial := cfg.Dial
		broker3Dialed := make(chan struct{})
		noteDial := sync.OnceFunc(func() { close(broker3Dialed) })
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == brokerAddr(3) {
				noteDial()
				return dial(ctx, network, addr)
			}
			select { // the pool tries the bootstrap addresses in random order
			case <-broker3Dialed:
			case <-ctx.Done():
				return nil, ctx.Err()
			}
			time.Sleep(50 * time.Millisecond) // broker 3 tells the cluster id first, so this dial has to check it
			conn, err := dial(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return &slowLogin{Conn: conn, delay: delayAt(addr)}, nil
		}
	}
}

func loginsTake(d time.Duration) func(*pool.Config) {
	return withSlowLogins(func(string) time.Duration { return d })
}

func broker2IsDistant(near *link) func(*pool.Config) {
	far := &link{network: near.network, roundTrip: 100 * time.Millisecond}
	return func(cfg *pool.Config) {
		cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == brokerAddr(2) {
				return far.dial(ctx, network, addr)
			}
			return near.dial(ctx, network, addr)
		}
	}
}

func lookUpWithin(t *testing.T, s *CoordinatorService, timeout time.Duration) (node int32, err error) {
	resp, err := s.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: groupOnBroker2, Timeout: durationpb.New(timeout)})
	return resp.GetResult().GetCoordinator().GetNodeId(), err
}

func requireCoordinator(t *testing.T, s *CoordinatorService, timeout time.Duration, want int32) {
	t.Helper()
	node, err := lookUpWithin(t, s, timeout)
	require.NoError(t, err)
	require.Equal(t, want, node)
}

func requireLag(t *testing.T, err error) {
	t.Helper()
	require.ErrorContains(t, err, "reports newer metadata than the one at")
	info, isInfo := status.Convert(err).Details()[0].(*errdetails.ErrorInfo)
	require.True(t, isInfo)
	require.EqualValues(t, service.ReasonMetadataOutdated, info.GetReason())
	require.Equal(t, "timeout", suggestions.OfError(err)[0].GetField())
}

func TestFirstLookupUsesAllOfItsTimeForABrokerThatIsAhead(t *testing.T) {
	for way, choice := range waysToBroker3 {
		t.Run(way, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLink(t, layoutWithOffsets(broker3IsStale), 10*time.Millisecond)
				requireCoordinator(t, l.service(t, choice, loginsTake(4800*time.Millisecond)), 5*time.Second, 2)
			})
		})
	}
}

func TestFirstLookupNamesNoOldCoordinatorWhateverEndsFirst(t *testing.T) {
	settings := map[string]func(*pool.Config){
		"defaults":              func(*pool.Config) {},
		"short dial timeout":    func(cfg *pool.Config) { cfg.DialTimeout = 300 * time.Millisecond },
		"short acquire timeout": func(cfg *pool.Config) { cfg.AcquireTimeout = 300 * time.Millisecond },
	}
	for name, setting := range settings {
		for _, timeout := range []time.Duration{time.Second, 5 * time.Second, 30 * time.Second} {
			t.Run(fmt.Sprint(name, ",", timeout), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					l := newLink(t, layoutWithOffsets(broker3IsStale), 10*time.Millisecond)
					s := l.service(t, bootstrapAtBroker3("a:1"), loginsTake(8*time.Second), setting)

					began := time.Now()
					_, err := lookUpWithin(t, s, timeout)
					requireLag(t, err)
					require.InDelta(t, timeout, time.Since(began), float64(100*time.Millisecond))
				})
			})
		}
	}
}

func TestFirstLookupOfManyKeysFailsAsAWholeIfABrokerIsAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLink(t, layoutWithOffsets(broker3IsStale), 10*time.Millisecond)
		s := l.service(t, bootstrapAtBroker3("a:1"), loginsTake(8*time.Second))
		_, err := s.FindCoordinators(t.Context(), &coordsvcv1.FindCoordinatorsRequest{Keys: democluster.Names(500)})
		requireLag(t, err)
	})
}

func TestFirstLookupSaysThatMetadataIsOutdatedIfItsRepeatIsTooLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLink(t, layoutWithOffsets(broker3IsStale), 10*time.Millisecond)
		l.loseRequests(func(addr string, key kafkawire.APIKey) bool {
			return addr != brokerAddr(3) && key == kafkawire.APIKeyFindCoordinator
		})
		_, err := lookUpWithin(t, l.service(t, bootstrapAtBroker3("a:1"), loginsTake(time.Second)), 2*time.Second)
		requireLag(t, err)
	})
}

func TestFirstLookupDoesNotFallBackOnTheStaleBrokerIfConnectedOnesAreSlow(t *testing.T) {
	for range 30 { // the order in which the pool tries the brokers is random, and decides which error the lookup gets
		synctest.Test(t, func(t *testing.T) {
			l := newLink(t, layoutWithOffsets(broker3IsStale), 10*time.Millisecond)
			l.loseRequests(func(addr string, key kafkawire.APIKey) bool {
				return addr != brokerAddr(3) && key == kafkawire.APIKeyFindCoordinator
			})
			node, err := lookUpWithin(t, l.service(t, bootstrapAtBroker3(brokerAddr(1), brokerAddr(2), brokerAddr(3))), 20*time.Second)
			require.Error(t, err, "only the stale broker answers, but the lookup has named broker %d", node)
		})
	}
}

func TestFirstLookupWaitsForTheNextDialAfterALoginHasTimedOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLink(t, layoutWithOffsets(broker3IsStale), 10*time.Millisecond)
		l.loseRequests(func(addr string, key kafkawire.APIKey) bool {
			return addr != brokerAddr(3) && key != kafkawire.APIKeyAPIVersions
		})
		time.AfterFunc(time.Second, l.repair)
		requireCoordinator(t, l.service(t, bootstrapAtBroker3("a:1")), 20*time.Second, 2)
	})
}

func TestFirstLookupWaitsForABootstrapAddressThatIsAhead(t *testing.T) {
	bootstrap := func(cfg *pool.Config) { cfg.Bootstrap = []string{"a:1", brokerAddr(1), brokerAddr(2)} }
	for _, timeout := range []time.Duration{2 * time.Second, 5 * time.Second} {
		t.Run(timeout.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLink(t, layoutWithOffsets(broker3IsStale), 10*time.Millisecond)
				s := l.service(t, bootstrapAtBroker3(), bootstrap, loginsTake(4*time.Second))

				node, err := lookUpWithin(t, s, timeout)
				if timeout < 4*time.Second {
					requireLag(t, err)
					return
				}
				require.NoError(t, err)
				require.EqualValues(t, 2, node)
			})
		})
	}
}

func TestFirstLookupNeedsOnlyOneOfTheBrokersThatAreAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLink(t, layoutWithOffsets(broker3IsStale), 10*time.Millisecond)
		delays := map[string]time.Duration{brokerAddr(1): 8 * time.Second, brokerAddr(2): time.Second}
		s := l.service(t, bootstrapAtBroker3("a:1"), withSlowLogins(func(addr string) time.Duration { return delays[addr] }))
		requireCoordinator(t, s, 2*time.Second, 2)
	})
}

// Broker 1 is stale too, and causes the second reading before broker 2 has reported its offset.
func TestFirstLookupReadsItsOffsetAgainForABrokerThatReportsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		layout := layoutWithOffsets(func(node int32, current int64) int64 {
			return map[int32]int64{1: 102, 2: current, 3: 100}[node]
		})
		near := newLink(t, layout, time.Millisecond)
		delays := map[string]time.Duration{brokerAddr(1): 10 * time.Millisecond, brokerAddr(2): 3 * time.Second}
		slowLogins := withSlowLogins(func(addr string) time.Duration { return delays[addr] })
		requireCoordinator(t, near.service(t, bootstrapAtBroker3("a:1"), broker2IsDistant(near), slowLogins), 5*time.Second, 2)
	})
}

func TestFirstLookupDoesNotWaitForASlowBrokerWithoutEvidence(t *testing.T) {
	var records atomic.Int64
	tests := map[string]func(node int32) int64{
		"the same offset":    func(int32) int64 { return 100 },
		"four records ahead": func(node int32) int64 { return map[int32]int64{1: 104, 2: 104, 3: 100}[node] },
		"a busy cluster":     func(int32) int64 { return time.Now().UnixMilli() },
		"our offset grows":   func(node int32) int64 { return map[int32]int64{1: 9000, 2: 9000, 3: records.Add(1)}[node] },
	}
	for name, offsetOf := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				records.Store(0)
				layout := democluster.Scene("staging")
				layout.Alter = func(node int32, resp kafkawire.Response) {
					if versions, ok := resp.(*kafkawire.APIVersionsResponse); ok {
						versions.FinalizedFeaturesEpoch = offsetOf(node)
					}
				}
				s := newLink(t, layout, 10*time.Millisecond).service(t, bootstrapAtBroker3("a:1"), loginsTake(8*time.Second))

				began := time.Now()
				requireCoordinator(t, s, 5*time.Second, 2)
				require.Less(t, time.Since(began), 2*time.Second)
			})
		})
	}
}

// The first lookup creates __consumer_offsets after our second reading, and before broker 2 reports its offset.
func TestOffsetThatWasReadAfterOursIsNoEvidence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		created := time.Now().Add(100 * time.Millisecond)
		layout := democluster.Scene("staging")
		layout.Alter = func(node int32, resp kafkawire.Response) {
			if versions, ok := resp.(*kafkawire.APIVersionsResponse); ok {
				versions.FinalizedFeaturesEpoch = map[int32]int64{1: 101, 2: 101, 3: 100}[node]
				if time.Now().After(created) {
					versions.FinalizedFeaturesEpoch = 152
				}
			}
		}
		near := newLink(t, layout, time.Millisecond)
		requireCoordinator(t, near.service(t, bootstrapAtBroker3("a:1"), broker2IsDistant(near), loginsTake(8*time.Second)), 5*time.Second, 2)
	})
}

func TestFirstLookupSucceedsOnceTheBrokerThatIsAheadIsRuledOut(t *testing.T) {
	tests := map[string]func(*democluster.Layout) func(*link){
		"another cluster": func(layout *democluster.Layout) func(*link) {
			alter := layout.Alter
			layout.Alter = func(node int32, resp kafkawire.Response) {
				alter(node, resp)
				if metadata, ok := resp.(*kafkawire.MetadataResponse); ok && node != 3 {
					metadata.ClusterID = "other"
				}
			}
			return func(*link) {}
		},
		"it ends the login": func(*democluster.Layout) func(*link) {
			return func(l *link) {
				l.kill(1)
				l.kill(2)
			}
		},
	}
	for name, prepare := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				layout := layoutWithOffsets(broker3IsStale)
				fault := prepare(&layout)
				l := newLink(t, layout, 10*time.Millisecond)
				time.AfterFunc(2900*time.Millisecond, func() { fault(l) })

				began := time.Now()
				requireCoordinator(t, l.service(t, bootstrapAtBroker3("a:1"), loginsTake(3*time.Second)), 5*time.Second, 3)
				require.InDelta(t, 3*time.Second, time.Since(began), float64(200*time.Millisecond))
			})
		})
	}
}

func TestDoubtOfTheFirstLookupsEndsWithTheLogin(t *testing.T) {
	for login, coordinator := range map[time.Duration]int32{3 * time.Second: 2, 8 * time.Second: 3} {
		t.Run(login.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLink(t, layoutWithOffsets(broker3IsStale), 10*time.Millisecond)
				s := l.service(t, bootstrapAtBroker3("a:1"), loginsTake(login))
				for range 2 {
					_, err := lookUpWithin(t, s, 1200*time.Millisecond)
					requireLag(t, err)
				}

				time.Sleep(3 * time.Second) // the login has succeeded, or timed out
				for range 60 {
					requireCoordinator(t, s, 100*time.Millisecond, coordinator)
					time.Sleep(time.Second)
				}
			})
		})
	}
}

func TestWaitForABrokerThatIsAheadEndsWithTheCallOrTheFinder(t *testing.T) {
	for _, want := range []error{context.Canceled, service.ErrFinderClosed} {
		t.Run(want.Error(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLink(t, layoutWithOffsets(broker3IsStale), 10*time.Millisecond)
				s := l.service(t, bootstrapAtBroker3("a:1"), loginsTake(8*time.Second))
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				end := map[error]func(){context.Canceled: cancel, service.ErrFinderClosed: func() { _ = s.finder.Close(ctx) }}
				time.AfterFunc(3*time.Second, end[want])

				_, err := s.finder.Find(ctx, kafkawire.KeyTypeGroup, []string{groupOnBroker2})
				require.ErrorIs(t, err, want)
			})
		})
	}
}

func TestRepeatOfAFirstLookupDoesNotFallBackOnTheStaleBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLink(t, layoutWithOffsets(broker3IsStale), 10*time.Millisecond)
		l.loseRequests(func(addr string, key kafkawire.APIKey) bool {
			return addr != brokerAddr(3) && key == kafkawire.APIKeyFindCoordinator
		})
		time.AfterFunc(1300*time.Millisecond, func() {
			l.kill(1)
			l.kill(2)
		})
		_, err := lookUpWithin(t, l.service(t, bootstrapAtBroker3("a:1"), loginsTake(time.Second)), 5*time.Second)
		requireLag(t, err)
	})
}

func TestFirstLookupKeepsItsEvidenceIfTheNextDialTimesOutToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLink(t, layoutWithOffsets(broker3IsStale), 10*time.Millisecond)
		time.AfterFunc(time.Second, func() {
			l.dropPackets(1)
			l.dropPackets(2)
		})
		_, err := lookUpWithin(t, l.service(t, bootstrapAtBroker3("a:1"), loginsTake(8*time.Second)), 30*time.Second)
		requireLag(t, err)
	})
}

func TestFirstLookupIsRepeatedAtABrokerThatAdvancesAlthoughASlowOneIsFurtherAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		layout := layoutWithOffsets(func(node int32, current int64) int64 {
			return map[int32]int64{1: current + 20, 2: current, 3: 100}[node]
		})
		delays := map[string]time.Duration{brokerAddr(1): 8 * time.Second, brokerAddr(2): time.Second}
		slowLogins := withSlowLogins(func(addr string) time.Duration { return delays[addr] })
		requireCoordinator(t, newLink(t, layout, 10*time.Millisecond).service(t, bootstrapAtBroker3("a:1"), slowLogins), 5*time.Second, 2)
	})
}
