package service_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service"
)

// badKeyReactions lists what a broker may do with a request that contains a bad key: close the connection, or never
// respond.
var badKeyReactions = []struct {
	name    string
	handler kafkatest.Handler
	reason  service.Reason
	cost    time.Duration // the longest that a concurrent lookup of a good key may take
}{
	{"close", kafkatest.Hangup, service.ReasonBrokerUnreachable, 500 * time.Millisecond},
	{"silent", kafkatest.Silent, service.ReasonDeadlineExceeded, 4 * time.Second},
}

// If a request contains the key "poison", the test's brokers close the connection or stay silent. Concurrent lookups of
// other keys must still succeed, within the time limits in [badKeyReactions].
func TestOtherLookupsSucceedWhileBrokersNeverRespondForOneKey(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"2.8.2", "4.4.0"} {
		for _, bad := range badKeyReactions {
			t.Run(release+", "+bad.name, func(t *testing.T) {
				inSimulation(t, 3, release, service.FinderConfig{}, func(r *rig) {
					r.onLookup(kafkatest.After(time.Millisecond, kafkatest.At("poison", bad.handler)))

					var callers sync.WaitGroup
					callers.Go(func() {
						result := r.find(5*time.Second, "poison")[0]
						require.Equal(t, bad.reason, result.Err.Reason)
						require.Contains(t, result.Err.Detail, "only for this key")
					})

					for i := range 64 {
						callers.Go(func() {
							for begin := time.Now(); time.Since(begin) < 3*time.Second; time.Sleep(20 * time.Millisecond) {
								asked := time.Now()
								r.requireFound(r.find(5*time.Second, fmt.Sprint("group", i)))
								require.Less(t, time.Since(asked), bad.cost)
							}
						})
					}
					callers.Wait()
				})
			})
		}
	}
}

func TestLookupFailsOnlyForTheKeysThatGetNoResponseFromBrokers(t *testing.T) {
	for _, bad := range badKeyReactions {
		for _, c := range []struct{ keys, bad int }{{64, 1}, {64, 3}, {64, 8}, {5000, 2}} {
			// Skip this case, because it would take longer than the call's timeout of 5 s. The Finder would split the 64 keys
			// into 8 batches, and each batch would get one of the 8 bad keys. The batches would then time out one after another.
			if c.bad == 8 && bad.name == "silent" {
				continue
			}

			t.Run(fmt.Sprintf("%s, %d of %d", bad.name, c.bad, c.keys), func(t *testing.T) {
				inSimulation(t, 3, "4.4.0", service.FinderConfig{}, func(r *rig) {
					r.onLookup(kafkatest.After(time.Millisecond, kafkatest.At("poison", bad.handler)))
					keys := keysOf(c.keys, "group")
					for i := range c.bad {
						keys[8*i] = fmt.Sprint("poison", i)
					}

					for i, result := range r.find(5*time.Second, keys...) {
						require.Equal(t, strings.HasPrefix(keys[i], "poison"), result.Err != nil, keys[i])
					}
				})
			})
		}
	}
}

// Each lookup of the key "poison" makes a broker close the connection. The pool must not conclude that the brokers are
// down.
func TestOtherLookupsStayFastWhileOneKeyMakesBrokersCloseConnections(t *testing.T) {
	t.Parallel()
	inSimulation(t, 3, "4.4.0", service.FinderConfig{}, func(r *rig) {
		r.onLookup(kafkatest.After(time.Millisecond, kafkatest.At("poison", kafkatest.Hangup)))

		var callers sync.WaitGroup
		until := time.Now().Add(3 * time.Second)
		callers.Go(func() {
			for ; time.Now().Before(until); time.Sleep(20 * time.Millisecond) {
				callers.Go(func() { r.find(2*time.Second, "poison") })
			}
		})

		for i := range 64 {
			callers.Go(func() {
				for ; time.Now().Before(until); time.Sleep(5 * time.Millisecond) {
					asked := time.Now()
					r.requireFound(r.find(10*time.Second, fmt.Sprint("group", i)))
					require.Less(t, time.Since(asked), 500*time.Millisecond)
				}
			})
		}
		callers.Wait()
	})
}

// Two calls each have 1,000 keys that make brokers close the connection. The lookups of other callers must still succeed.
func TestOtherLookupsSucceedWhileSomeKeysMakeBrokersDisconnect(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"2.8.2", "4.4.0"} {
		t.Run(release, func(t *testing.T) {
			inSimulation(t, 3, release, service.FinderConfig{}, func(r *rig) {
				// Start with a successful lookup, so that at least one broker has a record of success. After the disconnects
				// below, the pool redials such a broker at once, but backs off from the others.
				r.requireFound(r.find(time.Second, "warm"))
				r.onLookup(kafkatest.After(time.Millisecond, kafkatest.At("poison", kafkatest.Hangup)))

				var callers sync.WaitGroup
				until := time.Now().Add(5 * time.Second)
				for range 2 {
					callers.Go(func() { r.find(5*time.Second, keysOf(1000, "poison")...) })
				}

				var lost atomic.Int64
				for i := range 64 {
					callers.Go(func() {
						for n := 0; time.Now().Before(until); n++ {
							if r.find(2*time.Second, fmt.Sprint("group", i, "-", n))[0].Err != nil {
								lost.Add(1)
							}
							time.Sleep(20 * time.Millisecond)
						}
					})
				}
				callers.Wait()

				require.Zero(r.t, lost.Load())
			})
		})
	}
}

// After two closed connections, the Finder suspects a bad key and retries the keys in small batches, one batch at a time.
// If one of these batches gets no response, it must not hold up the others for long.
func TestLookupFinishesQuicklyEvenIfOneRetriedBatchHangs(t *testing.T) {
	inSimulation(t, 3, "4.4.0", service.FinderConfig{}, func(r *rig) {
		var seen atomic.Int64
		r.onLookup(kafkatest.After(time.Millisecond, func(q *kafkatest.Request) {
			switch seen.Add(1) {
			case 1, 2:
				kafkatest.Hangup(q)
			case 4:
				kafkatest.Silent(q)
			default:
				kafkatest.Default(q)
			}
		}))
		asked := time.Now()
		r.requireFound(r.find(30*time.Second, keysOf(100, "group")...))
		require.Less(r.t, time.Since(asked), 3*time.Second)
	})
}

// The brokers close their connections, and then speak HTTP on new ones. The Finder may suspect that one of the keys makes
// the brokers disconnect, and begin to search for that key. That search must not delay the result: all keys must fail with
// NOT_A_KAFKA_BROKER long before the deadline.
func TestLookupFailsFastIfBrokersStopSpeakingTheKafkaProtocol(t *testing.T) {
	inSimulation(t, 3, "4.4.0", service.FinderConfig{}, func(r *rig) {
		r.onLookup(kafkatest.After(time.Millisecond, func(q *kafkatest.Request) {
			for _, s := range r.stubs {
				s.On(kafkawire.APIKeyAPIVersions, kafkatest.After(time.Millisecond, kafkatest.Raw([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))))
			}
			kafkatest.Hangup(q)
		}))
		asked := time.Now()
		for _, result := range r.find(10*time.Second, keysOf(100, "group")...) {
			require.Equal(r.t, service.ReasonNotAKafkaBroker, result.Err.Reason)
		}
		require.Less(r.t, time.Since(asked), 3*time.Second)
	})
}

// After brokers close two connections, the Finder suspects that a key is to blame, and retries with a short timeout. Here
// the keys are fine, and the brokers need longer than that timeout to respond. The Finder must still find all
// coordinators.
func TestLookupSucceedsDespiteDisconnectsAndSlowBrokers(t *testing.T) {
	for _, release := range []string{"2.8.2", "4.4.0"} {
		for _, takes := range []time.Duration{300 * time.Millisecond, 1500 * time.Millisecond} {
			for _, quick := range []int64{0, 1} {
				t.Run(fmt.Sprintf("%s, %v, %d quick", release, takes, quick), func(t *testing.T) {
					inSimulation(t, 3, release, service.FinderConfig{}, func(r *rig) {
						var seen atomic.Int64
						r.onLookup(kafkatest.After(time.Millisecond, func(q *kafkatest.Request) {
							switch n := seen.Add(1); {
							case n <= 2:
								kafkatest.Hangup(q)
							// If quick is 1, answer the first request after the two disconnects without delay. The Finder then expects
							// fast brokers, so its timeout is too short for the slow responses that follow.
							case n <= 2+quick:
								kafkatest.Default(q)
							default:
								kafkatest.After(takes, kafkatest.Default)(q)
							}
						}))

						r.requireFound(r.find(30*time.Second, keysOf(20, "group")...))
					})
				})
			}
		}
	}
}

// After two requests for a key go unanswered, the Finder suspects that the key makes brokers hang. It retries such keys
// separately, which can delay new calls for them. Here the brokers are merely slow, and the response does arrive. The next
// call for the key must not be delayed.
func TestOneSlowLookupDoesNotDelayTheNextLookupOfTheSameKey(t *testing.T) {
	for _, release := range []string{"2.8.2", "4.4.0"} {
		t.Run(release, func(t *testing.T) {
			inSimulation(t, 3, release, service.FinderConfig{}, func(r *rig) {
				r.onLookup(kafkatest.At("key", kafkatest.After(2100*time.Millisecond, kafkatest.Default)))
				r.requireFound(r.find(5*time.Second, "key", "other"))
				r.onLookup(nil)
				asked := time.Now()
				r.requireFound(r.find(5*time.Second, "key", "other"))
				require.Less(r.t, time.Since(asked), 10*connCheckTime)
			})
		})
	}
}

// The first broker sends garbage after 1.5 s, and the second never responds. The third needs 1.5 s to return the
// coordinator. After two failures, the Finder normally retries with a timeout of only 0.25 s. Here it must wait longer,
// because the first response has shown that the brokers are slow.
func TestLookupWaitsForASlowThirdBrokerAfterTwoBrokersFailed(t *testing.T) {
	const takes = 1500 * time.Millisecond
	inSimulation(t, 3, "4.4.0", service.FinderConfig{}, func(r *rig) {
		var seen atomic.Int64
		r.onLookup(func(q *kafkatest.Request) {
			switch seen.Add(1) {
			case 1:
				kafkatest.After(takes, kafkatest.Raw([]byte("HTTP/1.1 502 Bad Gateway\r\n\r\n")))(q)
			case 2:
				kafkatest.Silent(q)
			default:
				kafkatest.After(takes, kafkatest.Default)(q)
			}
		})
		r.requireFound(r.find(5*time.Second, "key"))
		require.Len(r.t, r.lookups(), 3)
	})
}

// The brokers reply in HTTP instead of the Kafka protocol whenever a request contains the key "poison". That key must fail
// with NOT_A_KAFKA_BROKER. The other keys must succeed, even if the cluster has just one broker.
func TestKeyThatTriggersAMalformedResponseDoesNotFailOtherKeys(t *testing.T) {
	nonsense := kafkatest.Raw([]byte("HTTP/1.1 502 Bad Gateway\r\n\r\n"))
	for _, release := range []string{"2.8.2", "4.4.0"} {
		for _, brokers := range []int{1, 3} {
			t.Run(fmt.Sprint(release, ", ", brokers), func(t *testing.T) {
				inSimulation(t, brokers, release, service.FinderConfig{}, func(r *rig) {
					r.onLookup(kafkatest.After(time.Millisecond, kafkatest.At("poison", nonsense)))
					results := r.find(5*time.Second, append(keysOf(64, "group"), "poison")...)
					r.requireFound(results[:64])
					require.Equal(t, service.ReasonNotAKafkaBroker, results[64].Err.Reason)
				})
			})
		}
	}
}
