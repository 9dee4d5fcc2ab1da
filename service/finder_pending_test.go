package service_test

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

// withResponsesHeld runs the given function while the brokers hold back their FindCoordinator responses. It then releases
// the responses, and waits for the calls that the function has started.
func (r *rig) withResponsesHeld(ask func(wg *sync.WaitGroup)) {
	r.t.Helper()
	gate := kafkatest.NewGate()
	r.onLookup(gate.Hold(kafkatest.Default))
	var wg sync.WaitGroup
	defer wg.Wait()
	defer gate.Open()
	ask(&wg)
}

// findInBackground looks up the keys in a new goroutine, and requires that all of them are found.
func (r *rig) findInBackground(wg *sync.WaitGroup, keys ...string) {
	wg.Go(func() { r.requireFound(r.find(10*time.Second, keys...)) })
}

// linger is how long a batch waits for more keys if the Finder is busy.
const linger = 500 * time.Microsecond

// lingerAbove is a threshold: the Finder counts as busy only if more keys than this are pending. Only a busy Finder delays
// a batch so that further calls can join.
const lingerAbove = 16

// waitHalfALinger sleeps for half of [linger], the time for which a batch may wait for more keys. A test can then tell
// whether the Finder has sent a new batch at once, or is holding it back.
func (r *rig) waitHalfALinger() {
	time.Sleep(linger / 2)
	synctest.Wait()
}

// warmConnections runs concurrent lookups that use the given number of connections, so that later lookups start without
// delay. Otherwise the pool would first have to open a connection, or check that an idle connection is still alive.
func (r *rig) warmConnections(connections int) {
	r.withResponsesHeld(func(wg *sync.WaitGroup) {
		for i := range connections {
			r.findInBackground(wg, keysOf(lingerAbove+1, fmt.Sprint("warm-", i))...)
			r.settle()
		}
	})
	r.forgetRequests()
}

func TestLookupsAreDelayedForBatchingOnlyWhenMoreThan16KeysArePending(t *testing.T) {
	inSimulation(t, 2, "4.4.0", service.FinderConfig{}, func(r *rig) {
		requireLingerThreshold := func() {
			t.Helper()
			r.warmConnections(6)
			r.withResponsesHeld(func(wg *sync.WaitGroup) {
				for i := range 4 {
					r.findInBackground(wg, keysOf(lingerAbove/4, fmt.Sprint("caller ", i))...)
					r.waitHalfALinger()
					require.Len(t, r.lookups(), i+1)
				}

				r.findInBackground(wg, "one more")
				r.waitHalfALinger()
				require.Len(t, r.lookups(), 4, "with 17 keys waiting, the next batch waits for more keys")
				time.Sleep(linger / 2)
				synctest.Wait()
				require.Len(t, r.lookups(), 5, "the batch is sent after the linger time")
			})
		}

		requireLingerThreshold()
		requireLingerThreshold()

		// Make the brokers so slow that the Finder sends each of the next 50 keys a second time. After the call, none of those
		// keys may still count as pending. Otherwise the Finder would delay even small lookups for batching, and the check
		// below would fail.
		r.onLookup(kafkatest.After(2*time.Second, kafkatest.Default))
		r.requireFound(r.find(10*time.Second, keysOf(50, "slow")...))
		time.Sleep(10 * time.Second)
		requireLingerThreshold()
	})
}

// The Finder waits to fill a batch only when it is busy: another batch is in flight, and there are more than lingerAbove
// keys pending. A key counts each time that it is asked for, so many lookups of the same key can make the Finder busy.
func TestLookupIsDelayedForBatchingEvenIfAllPendingKeysAreTheSame(t *testing.T) {
	inSimulation(t, 2, "4.4.0", service.FinderConfig{}, func(r *rig) {
		r.warmConnections(3)
		r.withResponsesHeld(func(wg *sync.WaitGroup) {
			r.findInBackground(wg, slices.Repeat([]string{"hot"}, lingerAbove)...)
			r.waitHalfALinger()
			r.findInBackground(wg, "hot")
			r.waitHalfALinger()
			require.Len(t, r.lookups(), 1)
		})
		require.Len(t, r.lookups(), 2, "the later call gets a request of its own")
	})
}

func TestLookupBatchIsSentEarlyOnce100KeysAreQueued(t *testing.T) {
	inSimulation(t, 3, "4.4.0", service.FinderConfig{}, func(r *rig) {
		for _, c := range []struct{ keys, requests int }{{99, 1}, {100, 2}} {
			r.warmConnections(3)
			r.withResponsesHeld(func(wg *sync.WaitGroup) {
				r.findInBackground(wg, keysOf(lingerAbove+1, "first")...)
				r.waitHalfALinger()
				for _, key := range keysOf(c.keys, "key") {
					r.findInBackground(wg, key)
				}
				r.waitHalfALinger()
				require.Len(t, r.lookups(), c.requests, "with %d keys queued", c.keys)
			})
			require.Len(t, r.lookups(), 2)
		}
	})
}

// A broker answers the requests on a connection one after the other, and before Kafka 3.0 a request has only one key. So
// the Finder spreads the keys over all connections. This test has 8 connections: 4 to each of two brokers.
func TestLookupsUseParallelConnectionsIfBrokersAcceptOnlyOneKeyPerRequest(t *testing.T) {
	const perKey = 10 * time.Millisecond
	for _, c := range []struct {
		callers, keys int
		most          time.Duration
	}{
		{callers: 1, keys: 80, most: 20 * perKey}, // 10 keys per connection, plus room for an uneven split
		{callers: 8, keys: 1, most: 5 * perKey},
		{callers: 1, keys: 2000, most: 300 * perKey},
	} {
		t.Run(fmt.Sprintf("%d callers, %d keys", c.callers, c.keys), func(t *testing.T) {
			inSimulation(t, 2, "2.8.2", service.FinderConfig{}, func(r *rig) {
				r.onLookup(kafkatest.After(perKey, kafkatest.Default))

				began := time.Now()
				var wg sync.WaitGroup
				for i := range c.callers {
					r.findInBackground(&wg, keysOf(c.keys, fmt.Sprint("caller ", i))...)
				}
				wg.Wait()

				require.LessOrEqual(t, time.Since(began), c.most)
				require.Len(t, r.lookups(), c.callers*c.keys)
			})
		})
	}
}

// Old brokers accept only one key per request, so the Finder sends a large call in batches of up to PipelineWindow
// requests. A single-key call should have to wait for at most one such batch.
func TestLargeCallToOldBrokersDoesNotStarveSingleKeyCalls(t *testing.T) {
	inSimulation(t, 3, "2.8.2", service.FinderConfig{}, func(r *rig) {
		r.onLookup(kafkatest.After(time.Millisecond, kafkatest.Default))

		until := time.Now().Add(time.Second)
		var callers sync.WaitGroup
		callers.Go(func() {
			for time.Now().Before(until) {
				r.requireFound(r.find(time.Minute, keysOf(2000, "long")...))
			}
		})

		var singles, late atomic.Int32
		for i := range 64 {
			callers.Go(func() {
				for time.Now().Before(until) {
					asked := time.Now()
					r.requireFound(r.find(time.Minute, fmt.Sprint("key", i)))
					singles.Add(1)
					if time.Since(asked) > 70*time.Millisecond {
						late.Add(1)
					}
				}
			})
		}
		callers.Wait()

		require.Less(t, late.Load(), singles.Load()/20, "fewer than 5% of the single-key calls may take over 70 ms")
	})
}

// The Finder splits a large call into many batches. They must not all wait for a connection at once, because the pool
// rejects any waiters beyond MaxWaiters.
func TestLargeLookupDoesNotOverloadTheConnectionPool(t *testing.T) {
	for _, release := range []string{"2.8.2", "4.4.0"} {
		t.Run(release, func(t *testing.T) {
			inSimulation(t, 2, release, service.FinderConfig{ChunkKeys: 10}, func(r *rig) {
				r.requireFound(r.find(10*time.Second, keysOf(1000, "key")...))
			}, func(_ *rig, cfg *pool.Config) { cfg.MaxWaiters = 1 })
		})
	}
}
