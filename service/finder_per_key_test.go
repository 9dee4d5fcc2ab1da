package service_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service"
)

const (
	distantRoundTrip = 20 * time.Millisecond
	usualPerRequest  = 100 * time.Microsecond
)

// moveAway puts a stub behind a link with the given round trip, where it needs perLookup for each FindCoordinator request.
func moveAway(stub *kafkatest.Stub, roundTrip, perLookup time.Duration) {
	stub.On(kafkawire.APIKeyAPIVersions, kafkatest.Distant(roundTrip, kafkatest.Default))
	stub.On(kafkawire.APIKeyMetadata, kafkatest.Distant(roundTrip, kafkatest.Default))
	stub.On(kafkawire.APIKeyFindCoordinator, kafkatest.Distant(roundTrip, kafkatest.After(perLookup, kafkatest.Default)))
}

// onDistantOldKafka runs test with brokers that take one key per request, and are distantRoundTrip away.
func onDistantOldKafka(t *testing.T, brokers int, test func(*rig)) {
	t.Helper()
	inSimulation(t, brokers, "2.8.2", service.FinderConfig{}, func(r *rig) {
		for _, stub := range r.stubs {
			moveAway(stub, distantRoundTrip, usualPerRequest)
		}
		test(r)
	})
}

// A callerLoad is a number of callers that each make one call after another.
type callerLoad struct {
	callers, keys int
	maxPause      time.Duration // a caller pauses for a random time before each call
	warmUp, lasts time.Duration
}

// meanCall returns how long the calls took on average after the warm-up.
func (r *rig) meanCall(load callerLoad) time.Duration {
	took := r.timeCalls(load)
	var total time.Duration
	for _, d := range took {
		total += d
	}
	return total / time.Duration(len(took))
}

// timeCalls returns how long each call took after the warm-up.
func (r *rig) timeCalls(load callerLoad) []time.Duration {
	from := time.Now().Add(load.warmUp)
	took := make([][]time.Duration, load.callers)
	var callers sync.WaitGroup
	for caller := range load.callers {
		callers.Go(func() {
			random := rand.New(rand.NewPCG(1, uint64(caller)))
			keys := keysOf(load.keys, fmt.Sprint("caller ", caller))
			for time.Since(from) < load.lasts {
				time.Sleep(time.Duration(random.Float64() * float64(load.maxPause)))
				began := time.Now()
				r.requireFound(r.find(10*time.Second, keys...))
				if began.After(from) {
					took[caller] = append(took[caller], time.Since(began))
				}
			}
		})
	}
	callers.Wait()
	return slices.Concat(took...)
}

// With 256 callers, each of the 12 connections carries 21 keys at a time, so no schedule does better than 1.107.
func TestLookupsOnADistantOldKafkaTakeAboutOneRoundTrip(t *testing.T) {
	for name, test := range map[string]struct {
		load       callerLoad
		roundTrips float64
	}{
		"256 callers":              {callerLoad{callers: 256, keys: 1}, 1.13},
		"256 callers that pause":   {callerLoad{callers: 256, keys: 1, maxPause: 5 * time.Millisecond}, 1.13},
		"64 callers that pause":    {callerLoad{callers: 64, keys: 1, maxPause: 2 * time.Millisecond}, 1.1},
		"one caller with 100 keys": {callerLoad{callers: 1, keys: 100}, 1.1},
	} {
		t.Run(name, func(t *testing.T) {
			onDistantOldKafka(t, 3, func(r *rig) {
				test.load.warmUp = time.Second
				test.load.lasts = 500 * time.Millisecond
				require.LessOrEqual(t, float64(r.meanCall(test.load))/float64(distantRoundTrip), test.roundTrips)
			})
		})
	}
}

func TestLoneCallerOnOldKafkaWaitsForNoTurn(t *testing.T) {
	for _, test := range []struct{ brokers, keys, perConnection int }{{3, 1, 1}, {3, 17, 4}, {3, 100, 9}, {1, 100, 25}} {
		onDistantOldKafka(t, test.brokers, func(r *rig) {
			r.meanCall(callerLoad{callers: 32, keys: 1, lasts: 300 * time.Millisecond}) // opens the connections, and sets the turns

			var took []time.Duration
			for range 11 {
				began := time.Now()
				r.requireFound(r.find(time.Second, keysOf(test.keys, "key")...))
				took = append(took, time.Since(began))
			}
			slices.Sort(took) // a refresh can hold up a call, so compare the median
			least := distantRoundTrip + time.Duration(test.perConnection)*usualPerRequest
			require.LessOrEqual(t, took[len(took)/2], least+connCheckTime, "%+v", test)
		})
	}
}

// If all brokers are slow, smaller batches would only add round trips, and larger ones would leave connections unused.
func TestBatchesFitBrokersThatAreAllSlow(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct {
		brokers, callers, keys     int
		roundTrip, perLookup, most time.Duration
	}{
		{brokers: 1, callers: 1, keys: 100, roundTrip: 200 * ms, perLookup: 5 * ms, most: 420 * ms},
		{brokers: 3, callers: 2, keys: 50, roundTrip: 20 * ms, perLookup: ms, most: 42 * ms},
	} {
		onDistantOldKafka(t, test.brokers, func(r *rig) {
			for _, stub := range r.stubs {
				moveAway(stub, test.roundTrip, test.perLookup)
			}
			load := callerLoad{callers: test.callers, keys: test.keys, warmUp: 50 * test.roundTrip, lasts: 50 * test.roundTrip}
			require.LessOrEqual(t, r.meanCall(load), test.most, "%+v", test)
		})
	}
}

func TestSlowOldBrokerHoldsUpFewCalls(t *testing.T) {
	for keys, most := range map[int]time.Duration{100: 80 * time.Millisecond, 101: 80 * time.Millisecond, 1000: 400 * time.Millisecond} {
		for slow := range 3 {
			t.Run(fmt.Sprintf("%d keys, broker %d", keys, slow), func(t *testing.T) {
				onDistantOldKafka(t, 3, func(r *rig) {
					moveAway(r.stubs[slow], distantRoundTrip, 100*time.Millisecond)
					require.LessOrEqual(t, r.meanCall(callerLoad{callers: 4, keys: keys, warmUp: 2 * time.Second, lasts: time.Second}), most)
				})
			})
		}
	}
}

func TestOldBrokerGetsItsShareAgainWhenItIsNoLongerSlow(t *testing.T) {
	onDistantOldKafka(t, 1, func(r *rig) {
		load := callerLoad{callers: 1, keys: 100, warmUp: time.Second, lasts: 200 * time.Millisecond}
		before := r.meanCall(load)

		moveAway(r.stubs[0], distantRoundTrip, 100*time.Millisecond)
		r.requireFound(r.find(time.Minute, keysOf(16, "slow")...))

		moveAway(r.stubs[0], distantRoundTrip, usualPerRequest)
		require.InEpsilon(t, before, r.meanCall(load), 0.15)
	})
}

// If the distant broker set the turns, a call for a near one would wait 25 ms: the distant round trip over 12 connections.
func TestOneDistantOldBrokerDoesNotDelayTheCallsForTheOthers(t *testing.T) {
	const near, distant = 5 * time.Millisecond, 300 * time.Millisecond
	onDistantOldKafka(t, 3, func(r *rig) {
		moveAway(r.stubs[0], near, usualPerRequest)
		moveAway(r.stubs[1], near, usualPerRequest)
		moveAway(r.stubs[2], distant, usualPerRequest)

		load := callerLoad{callers: 16, keys: 1, maxPause: 2 * time.Millisecond, warmUp: 2 * time.Second, lasts: 10 * distant}
		took := r.timeCalls(load)
		calls := len(took)
		tookAtNearBrokers := slices.DeleteFunc(took, func(d time.Duration) bool { return d >= distant })
		require.Greater(t, len(tookAtNearBrokers), calls*9/10)
		distantCalls := calls - len(tookAtNearBrokers)
		waitingCallers := float64(distantCalls) * distant.Seconds() / load.lasts.Seconds()
		require.LessOrEqual(t, waitingCallers, 6.0, "on average, too many callers were waiting for the distant broker")
		slices.Sort(tookAtNearBrokers)
		require.Less(t, tookAtNearBrokers[len(tookAtNearBrokers)*99/100], 3*near)
	})
}
