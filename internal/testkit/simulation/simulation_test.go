package simulation

import (
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

var (
	seeds  = flag.Int("simulation.seeds", 100, "how many seeds are played, from -simulation.from on")
	from   = flag.Uint64("simulation.from", 1, "the first seed")
	seed   = flag.Uint64("seed", 0, "play this seed alone, and with -v tell what happens")
	repeat = flag.Int("simulation.repeat", 1, "how often each seed is played")
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the heap is so small that by default GC takes a third of the time
	goleak.VerifyTestMain(m)
}

// TestSimulation runs one random scenario per seed. See doc.go for what it checks and how to replay a seed.
func TestSimulation(t *testing.T) {
	first, count := *from, *seeds
	if *seed != 0 {
		first, count = *seed, 1
	}
	if testing.Short() && *seed == 0 {
		count = min(count, 20)
	}
	var sum sums
	t.Run("seeds", func(t *testing.T) {
		for s := first; s < first+uint64(count); s++ {
			t.Run(fmt.Sprint(s), func(t *testing.T) {
				t.Parallel()
				for range *repeat {
					playSeed(t, s, &sum)
				}
			})
		}
	})
	t.Log(&sum)
}

// playSeed runs one seed in its own synctest bubble.
func playSeed(t *testing.T, number uint64, sum *sums) {
	p := newPlan(number)
	defer watchdog(p)()
	defer func() {
		if r := recover(); r != nil { // synctest panics on a goroutine leak or a deadlock
			t.Fatalf("%s\n%v", p.headline(), r)
		}
	}()
	tracing := *seed != 0 && testing.Verbose()
	if tracing {
		t.Logf("the plan of seed %d:\n%v", number, p)
	}
	synctest.Test(t, func(t *testing.T) {
		w := play(t, p, tracing)
		if len(w.violations) > 0 {
			t.Errorf("%s\n%s\n%v", p.headline(), w.report(), p)
		}
		sum.add(w)
	})
}

func (p *plan) headline() string {
	return fmt.Sprintf("seed %d fails; replay it with\n\tgo test ./internal/testkit/simulation -run TestSimulation -seed=%d -v", p.seed, p.seed)
}

// watchdog crashes the process with all stack traces if a run doesn't finish. Call it outside the synctest bubble, so that
// it uses real time. The simulated clock stops if a goroutine spins, or waits for a mutex whose holder is sleeping.
func watchdog(p *plan) (stop func()) {
	const (
		tick    = 50 * time.Millisecond
		timeout = 3 * time.Minute
	)
	ended := make(chan struct{})
	go func() {
		// On a busy machine, a low-priority test process may be frozen for minutes. A single 3-minute timer would expire
		// meanwhile, and report a healthy run as stuck. So count 50 ms ticks instead. However long the process is frozen, the
		// count advances by only one tick.
		for range timeout / tick {
			select {
			case <-ended:
				return
			case <-time.After(tick):
			}
		}
		fmt.Fprintf(os.Stderr, "%s\nit has run for at least %v\n%v\n", p.headline(), timeout, p)
		debug.SetTraceback("all")
		panic("simulation: a seed does not end")
	}()
	return func() { close(ended) }
}

// sums holds the combined statistics of all seeds.
type sums struct {
	mu            sync.Mutex
	seeds         int
	mostDialsSeed uint64 // the seed with the highest dial rate
	total         tally
}

func (s *sums) add(w *world) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seeds++
	s.total.calls += w.calls
	s.total.keys += w.keys
	s.total.found += w.found
	s.total.promised += w.promised
	s.total.simulated += w.simulated
	s.total.mostOpen = max(s.total.mostOpen, w.mostOpen)
	if w.mostDials > s.total.mostDials {
		s.total.mostDials, s.mostDialsSeed = w.mostDials, w.plan.seed
	}
	if s.total.reasons == nil {
		s.total.reasons = w.reasons
		return
	}
	for reason, n := range w.reasons {
		s.total.reasons[reason] += n
	}
}

func (s *sums) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.total
	return fmt.Sprintf("%d seeds, %v of simulated time: %d calls, of which %d had to succeed, %d keys, %d coordinators found; failures %v; at most %d connections and %d dials a second to one broker (seed %d)",
		s.seeds, t.simulated.Round(time.Second), t.calls, t.promised, t.keys, t.found, t.reasons, t.mostOpen, t.mostDials, s.mostDialsSeed)
}
