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

// badKeys are what brokers do that cannot stand a key.
var badKeys = []struct {
	name    string
	handler kafkatest.Handler
	reason  service.Reason
	cost    time.Duration // for the keys that are asked for with it
}{
	{"close", kafkatest.Hangup, service.ReasonBrokerUnreachable, 500 * time.Millisecond},
	{"silent", kafkatest.Silent, service.ReasonDeadlineExceeded, 4 * time.Second},
}

// A key that brokers cannot stand fails alone, and holds up the others for moments.
func TestKeyThatBrokersCannotStand(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"2.8.2", "4.4.0"} {
		for _, bad := range badKeys {
			t.Run(release+", "+bad.name, func(t *testing.T) {
				inSim(t, 3, release, service.FinderConfig{}, func(r *rig) {
					r.on(kafkatest.After(time.Millisecond, kafkatest.At("poison", bad.handler)))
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
								r.found(r.find(5*time.Second, fmt.Sprint("group", i)))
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

// Several such keys in one call cost the others nothing but time.
func TestKeysThatBrokersCannotStand(t *testing.T) {
	for _, bad := range badKeys {
		for _, c := range []struct{ keys, bad int }{{64, 1}, {64, 3}, {64, 8}, {5000, 2}} {
			if c.bad == 8 && bad.name == "silent" { // one in each part that they are divided into first: there is no time for all
				continue
			}
			t.Run(fmt.Sprintf("%s, %d of %d", bad.name, c.bad, c.keys), func(t *testing.T) {
				inSim(t, 3, "4.4.0", service.FinderConfig{}, func(r *rig) {
					r.on(kafkatest.After(time.Millisecond, kafkatest.At("poison", bad.handler)))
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

// Callers who repeat a key that brokers cannot stand do not have the brokers taken for down.
func TestKeyThatBrokersCannotStandAskedOverAndOver(t *testing.T) {
	t.Parallel()
	inSim(t, 3, "4.4.0", service.FinderConfig{}, func(r *rig) {
		r.on(kafkatest.After(time.Millisecond, kafkatest.At("poison", kafkatest.Hangup)))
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
					r.found(r.find(10*time.Second, fmt.Sprint("group", i)))
					require.Less(t, time.Since(asked), 500*time.Millisecond)
				}
			})
		}
		callers.Wait()
	})
}

// Calls have a thousand keys each that brokers cannot stand: the others' keys are found all the same.
func TestCallsOfBadKeysBesideOthers(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"2.8.2", "4.4.0"} {
		t.Run(release, func(t *testing.T) {
			inSim(t, 3, release, service.FinderConfig{}, func(r *rig) {
				r.found(r.find(time.Second, "warm")) // brokers that have never answered are dialled less and less often
				r.on(kafkatest.After(time.Millisecond, kafkatest.At("poison", kafkatest.Hangup)))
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

// Keys have lost two connections, and then one broker hangs: not all of them wait for it.
func TestSuspectsDoNotWaitForABrokerThatHangs(t *testing.T) {
	inSim(t, 3, "4.4.0", service.FinderConfig{}, func(r *rig) {
		var seen atomic.Int64
		r.on(kafkatest.After(time.Millisecond, func(q *kafkatest.Request) {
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
		r.found(r.find(30*time.Second, keysOf(100, "group")...))
		require.Less(r.t, time.Since(asked), 3*time.Second)
	})
}

// Keys have lost a connection or two, and then nobody is a Kafka broker any more: all are told so, and at once.
func TestSuspectsAreToldWhatIsFinal(t *testing.T) {
	inSim(t, 3, "4.4.0", service.FinderConfig{}, func(r *rig) {
		r.on(kafkatest.After(time.Millisecond, func(q *kafkatest.Request) {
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

// Keys have lost two connections, and then brokers are slow: it is no fault of theirs. All are found, also where the
// first was answered quickly.
func TestSuspectsOfSlowBrokers(t *testing.T) {
	for _, release := range []string{"2.8.2", "4.4.0"} {
		for _, takes := range []time.Duration{300 * time.Millisecond, 1500 * time.Millisecond} {
			for _, quick := range []int64{0, 1} {
				t.Run(fmt.Sprintf("%s, %v, %d quick", release, takes, quick), func(t *testing.T) {
					inSim(t, 3, release, service.FinderConfig{}, func(r *rig) {
						var seen atomic.Int64
						r.on(kafkatest.After(time.Millisecond, func(q *kafkatest.Request) {
							switch n := seen.Add(1); {
							case n <= 2:
								kafkatest.Hangup(q)
							case n <= 2+quick:
								kafkatest.Default(q)
							default:
								kafkatest.After(takes, kafkatest.Default)(q)
							}
						}))
						r.found(r.find(30*time.Second, keysOf(20, "group")...))
					})
				})
			}
		}
	}
}

// Slow brokers make a key a suspect, because the Finder hedges twice. Then the first broker responds after all, so the
// next call for the key must not wait behind the suspects.
func TestLateResponseClearsASuspect(t *testing.T) {
	for _, release := range []string{"2.8.2", "4.4.0"} {
		t.Run(release, func(t *testing.T) {
			inSim(t, 3, release, service.FinderConfig{}, func(r *rig) {
				r.on(kafkatest.At("key", kafkatest.After(2100*time.Millisecond, kafkatest.Default)))
				r.found(r.find(5*time.Second, "key", "other"))
				r.on(nil)
				asked := time.Now()
				r.found(r.find(5*time.Second, "key", "other"))
				require.Less(r.t, time.Since(asked), 10*peek)
			})
		})
	}
}

// The first broker needs 1.5 s to send nonsense, and the second one stays silent. The key is then a suspect, but the
// Finder knows that brokers are slow, so it must not give up on the next request after 0.25 s.
func TestSuspectWaitsAsLongAsBrokersHaveNeeded(t *testing.T) {
	const takes = 1500 * time.Millisecond
	inSim(t, 3, "4.4.0", service.FinderConfig{}, func(r *rig) {
		var seen atomic.Int64
		r.on(func(q *kafkatest.Request) {
			switch seen.Add(1) {
			case 1:
				kafkatest.After(takes, kafkatest.Raw([]byte("HTTP/1.1 502 Bad Gateway\r\n\r\n")))(q)
			case 2:
				kafkatest.Silent(q)
			default:
				kafkatest.After(takes, kafkatest.Default)(q)
			}
		})
		r.found(r.find(5*time.Second, "key"))
		require.Len(r.t, r.lookups(), 3)
	})
}

// A key for which nonsense comes does not have the others taken for asked of no Kafka broker, also where there is one broker.
func TestKeyThatNonsenseComesFor(t *testing.T) {
	nonsense := kafkatest.Raw([]byte("HTTP/1.1 502 Bad Gateway\r\n\r\n"))
	for _, release := range []string{"2.8.2", "4.4.0"} {
		for _, brokers := range []int{1, 3} {
			t.Run(fmt.Sprint(release, ", ", brokers), func(t *testing.T) {
				inSim(t, brokers, release, service.FinderConfig{}, func(r *rig) {
					r.on(kafkatest.After(time.Millisecond, kafkatest.At("poison", nonsense)))
					results := r.find(5*time.Second, append(keysOf(64, "group"), "poison")...)
					r.found(results[:64])
					require.Equal(t, service.ReasonNotAKafkaBroker, results[64].Err.Reason)
				})
			})
		}
	}
}
