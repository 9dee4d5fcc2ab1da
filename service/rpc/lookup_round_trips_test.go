package rpc

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

const (
	slowRoundTrip  = 20 * time.Millisecond
	timePerRequest = 100 * time.Microsecond
)

// An oldKafka holds a Finder and stub brokers that run in simulated time. The brokers imitate Kafka 2.8, so they accept
// only one key per request.
type oldKafka struct {
	t       *testing.T
	brokers []*kafkatest.Stub
	finder  *service.Finder
}

// newOldKafka starts the brokers, and opens all connections that the pool allows.
func newOldKafka(t *testing.T, brokers int, roundTrip time.Duration, changes ...func(*pool.Config)) *oldKafka {
	l := &link{network: kafkatest.NewNetwork(), roundTrip: roundTrip}
	stubs := kafkatest.NewStubs(t, brokers, kafkatest.StubConfig{Network: l.network, Release: "2.8.2"})
	for _, stub := range stubs {
		stub.On(kafkawire.APIKeyFindCoordinator, kafkatest.After(timePerRequest, kafkatest.Default))
	}

	cfg := pool.DefaultConfig()
	cfg.Bootstrap = kafkatest.Addrs(stubs...)
	cfg.Dial = l.dial
	for _, change := range changes {
		change(&cfg)
	}

	cluster, err := pool.NewCluster(cfg)
	require.NoError(t, err)
	cluster.Start()

	finder := service.NewFinder(cluster, service.FinderConfig{})
	t.Cleanup(func() {
		assert.NoError(t, finder.Close(context.Background()))
		assert.NoError(t, cluster.Close(context.Background()))
		time.Sleep(roundTrip) // until the link has delivered the last requests
	})

	time.Sleep(2 * time.Second) // until the pool has discovered and checked the brokers
	for range cluster.Connections() {
		lease, err := cluster.Acquire(t.Context(), pool.Want{})
		require.NoError(t, err)

		defer lease.Release() // not earlier, or the pool would lend the same connection again
	}

	return &oldKafka{t: t, brokers: stubs, finder: finder}
}

// meanCallTime returns the average duration of a call. The callers run concurrently, and each makes one call at a time.
func (k *oldKafka) meanCallTime(callers, callsEach, keysPerCall int) time.Duration {
	var total atomic.Int64
	var running sync.WaitGroup
	for caller := range callers {
		keys := kafkatest.WellFormedKeys(0, fmt.Sprint("caller-", caller), keysPerCall)
		running.Go(func() {
			for range callsEach {
				total.Add(int64(k.timeCall(keys)))
			}
		})
	}
	running.Wait()

	return time.Duration(total.Load()) / time.Duration(callers*callsEach)
}

func (k *oldKafka) timeCall(keys []string) time.Duration {
	ctx, cancel := context.WithTimeout(k.t.Context(), 5*time.Second)
	defer cancel()

	began := time.Now()
	results, err := k.finder.Find(ctx, kafkawire.KeyTypeGroup, keys)
	assert.NoError(k.t, err)
	for _, result := range results {
		assert.Nil(k.t, result.Err)
	}

	return time.Since(began)
}

func TestLookupOfManyKeysNeedsFewRoundTripsEvenWithOneKeyPerRequest(t *testing.T) {
	for _, c := range []struct {
		brokers, callers, keys int
		roundTrips             float64 // above 1, because the requests of a connection are answered one after the other
	}{
		{brokers: 1, callers: 1, keys: 100, roundTrips: 1.12},
		{brokers: 3, callers: 1, keys: 100, roundTrips: 1.04},
		{brokers: 3, callers: 1, keys: 199, roundTrips: 1.08}, // from 200 keys on, only a few keys per partition are sent
		{brokers: 3, callers: 256, keys: 1, roundTrips: 1.26},
	} {
		t.Run(fmt.Sprintf("%d brokers, %d callers, %d keys", c.brokers, c.callers, c.keys), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				kafka := newOldKafka(t, c.brokers, slowRoundTrip)
				kafka.meanCallTime(c.callers, 3, c.keys) // lets the pool measure the latency of each broker

				// Average over many calls. The pool sometimes uses a connection for a request of its own, which delays one call by
				// a round trip.
				const calls = 60
				roundTrips := float64(kafka.meanCallTime(c.callers, calls, c.keys)) / float64(slowRoundTrip)
				t.Logf("%.3f round trips", roundTrips)
				require.LessOrEqual(t, roundTrips, 1.05*c.roundTrips)
			})
		})
	}
}

// Old Kafka needs one request per key, and here one of three brokers takes 100 ms per request. A call for 100 keys stays
// fast only if the Finder gives that broker less than an even share.
func TestOneSlowBrokerAddsLittleLatencyToALargeLookup(t *testing.T) {
	const (
		slowRequest = 100 * time.Millisecond
		// usualTime is the expected duration of a call: one round trip, plus 4 requests to the slow broker. The Finder
		// gives each connection a batch of keys, and should give the slow broker only the smallest batch, which has 4 keys.
		// Splitting 100 keys evenly over the pool's 12 connections would give that batch 9 keys, and fail the test.
		usualTime = slowRoundTrip + 4*slowRequest
	)

	for _, discover := range []bool{true, false} {
		t.Run(fmt.Sprint("broker discovery ", discover), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				kafka := newOldKafka(t, 3, slowRoundTrip, func(cfg *pool.Config) { cfg.BootstrapOnly = !discover })
				kafka.brokers[0].On(kafkawire.APIKeyFindCoordinator, kafkatest.After(slowRequest, kafkatest.Default))

				mean := kafka.meanCallTime(1, 50, 100)
				t.Log(mean)
				require.LessOrEqual(t, mean, usualTime+usualTime/5)
			})
		})
	}
}

func TestLookupSpreadsItsKeysOverAllConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kafka := newOldKafka(t, 1, 200*time.Microsecond)
		kafka.meanCallTime(1, 3, 100) // lets the pool measure the latency

		broker := kafka.brokers[0]
		broker.Forget()
		broker.On(kafkawire.APIKeyFindCoordinator, kafkatest.Silent)

		go kafka.finder.Find(t.Context(), kafkawire.KeyTypeGroup, kafkatest.WellFormedKeys(0, "key", 100))
		time.Sleep(slowRoundTrip)

		// This broker needs one request per key. Each of the four connections takes a quarter of the keys, and sends their
		// requests without waiting for responses.
		require.Equal(t, 4*25, broker.Count(kafkawire.APIKeyFindCoordinator))
	})
}
