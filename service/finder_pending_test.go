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

// held has no broker answer until the test has seen what is in flight.
func (r *rig) held(ask func(wg *sync.WaitGroup)) {
	r.t.Helper()
	gate := kafkatest.NewGate()
	r.on(gate.Hold(kafkatest.Default))
	var wg sync.WaitGroup
	defer wg.Wait()
	defer gate.Open()
	ask(&wg)
}

// ask has somebody else ask for the keys.
func (r *rig) ask(wg *sync.WaitGroup, keys ...string) {
	wg.Go(func() { r.found(r.find(10*time.Second, keys...)) })
}

// linger is how long a batch waits for more keys.
const linger = 500 * time.Microsecond

// few is how many keys do not wait for each other.
const few = 16

// soon lets those fly who need not wait.
func (r *rig) soon() {
	time.Sleep(linger / 2)
	synctest.Wait()
}

// warm has so many connections used just now: none is looked at before it is used.
func (r *rig) warm(connections int) {
	r.held(func(wg *sync.WaitGroup) {
		for i := range connections {
			r.ask(wg, keysOf(few+1, fmt.Sprint("warm-", i))...)
			r.settle()
		}
	})
	r.forget()
}

func TestFewKeysDoNotWaitForEachOther(t *testing.T) {
	inSim(t, 2, "4.4.0", service.FinderConfig{}, func(r *rig) {
		check := func() {
			t.Helper()
			r.warm(6)
			r.held(func(wg *sync.WaitGroup) {
				for i := range 4 {
					r.ask(wg, keysOf(few/4, fmt.Sprint("caller ", i))...)
					r.soon()
					require.Len(t, r.lookups(), i+1)
				}
				r.ask(wg, "one more")
				r.soon()
				require.Len(t, r.lookups(), 4, "one more waits for company")
				time.Sleep(linger / 2)
				synctest.Wait()
				require.Len(t, r.lookups(), 5, "but not for long")
			})
		}
		check()
		check()
		// No batch lingers for one whose keys went to another broker, too.
		r.on(kafkatest.After(2*time.Second, kafkatest.Default))
		r.found(r.find(10*time.Second, keysOf(50, "slow")...))
		time.Sleep(10 * time.Second)
		check()
	})
}

// Many calls for one key share requests as calls for many keys do.
func TestCallersForOneKeyWaitForEachOther(t *testing.T) {
	inSim(t, 2, "4.4.0", service.FinderConfig{}, func(r *rig) {
		r.warm(3)
		r.held(func(wg *sync.WaitGroup) {
			r.ask(wg, slices.Repeat([]string{"hot"}, few)...)
			r.soon()
			r.ask(wg, "hot")
			r.soon()
			require.Len(t, r.lookups(), 1)
		})
		require.Len(t, r.lookups(), 2, "asked again for who came later")
	})
}

func TestPlentyOfKeysWaitForNoMore(t *testing.T) {
	inSim(t, 3, "4.4.0", service.FinderConfig{}, func(r *rig) {
		for _, c := range []struct{ keys, requests int }{{99, 1}, {100, 2}} {
			r.warm(3)
			r.held(func(wg *sync.WaitGroup) {
				r.ask(wg, keysOf(few+1, "first")...)
				r.soon()
				for _, key := range keysOf(c.keys, "key") {
					r.ask(wg, key)
				}
				r.soon()
				require.Len(t, r.lookups(), c.requests, "of %d keys", c.keys)
			})
			require.Len(t, r.lookups(), 2)
		}
	})
}

// Before Kafka 3.0 a broker takes one key per request, and answers those of a connection one
// after the other. So the keys spread over the connections, of which there are 8 here.
func TestOldBrokersAnswerOnAllConnections(t *testing.T) {
	const perKey = 10 * time.Millisecond
	for _, c := range []struct {
		callers, keys int
		most          time.Duration
	}{
		{callers: 1, keys: 80, most: 20 * perKey}, // 10 keys per connection, and the rest unevenly
		{callers: 8, keys: 1, most: 5 * perKey},
		{callers: 1, keys: 2000, most: 300 * perKey},
	} {
		t.Run(fmt.Sprintf("%d callers, %d keys", c.callers, c.keys), func(t *testing.T) {
			inSim(t, 2, "2.8.2", service.FinderConfig{}, func(r *rig) {
				r.on(kafkatest.After(perKey, kafkatest.Default))
				began := time.Now()
				var wg sync.WaitGroup
				for i := range c.callers {
					r.ask(&wg, keysOf(c.keys, fmt.Sprint("caller ", i))...)
				}
				wg.Wait()
				require.LessOrEqual(t, time.Since(began), c.most)
				require.Len(t, r.lookups(), c.callers*c.keys)
			})
		})
	}
}

// Where requests carry one key, single keys wait behind a window of a long call on each connection, no more.
func TestLongCallsOfOldVersionsLeaveRoom(t *testing.T) {
	inSim(t, 3, "2.8.2", service.FinderConfig{}, func(r *rig) {
		r.on(kafkatest.After(time.Millisecond, kafkatest.Default))
		until := time.Now().Add(time.Second)
		var callers sync.WaitGroup
		callers.Go(func() {
			for time.Now().Before(until) {
				r.found(r.find(time.Minute, keysOf(2000, "long")...))
			}
		})
		var singles, late atomic.Int32
		for i := range 64 {
			callers.Go(func() {
				for time.Now().Before(until) {
					asked := time.Now()
					r.found(r.find(time.Minute, fmt.Sprint("key", i)))
					singles.Add(1)
					if time.Since(asked) > 70*time.Millisecond {
						late.Add(1)
					}
				}
			})
		}
		callers.Wait()
		require.Less(t, late.Load(), singles.Load()/20, "a long call may take a window per connection")
	})
}

// The many batches of one call do not exceed the limit on callers that wait for a connection.
func TestOneCallDoesNotOverloadThePool(t *testing.T) {
	for _, release := range []string{"2.8.2", "4.4.0"} {
		t.Run(release, func(t *testing.T) {
			inSim(t, 2, release, service.FinderConfig{ChunkKeys: 10}, func(r *rig) {
				r.found(r.find(10*time.Second, keysOf(1000, "key")...))
			}, func(_ *rig, cfg *pool.Config) { cfg.MaxWaiters = 1 })
		})
	}
}
