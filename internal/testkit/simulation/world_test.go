package simulation

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

// A world holds the state of one simulation run, inside one synctest bubble.
type world struct {
	t       *testing.T
	plan    *plan
	tracing bool
	begin   time.Time
	network *kafkatest.Network
	brokers []*broker
	cluster *pool.Cluster
	finder  *service.Finder

	place      atomic.Uint64 // a counter that is incremented when a call starts or a request is written, to record their order
	callers    sync.WaitGroup
	background sync.WaitGroup

	mu         sync.Mutex
	links      map[string]*link // by the client's address
	open       map[string]int
	dials      map[string][]time.Duration // the times of the last second's dials, by address
	losses     map[string][]time.Duration // when connections used for lookups were closed, by address
	events     []event
	violations []string
	tally
}

// A tally holds the statistics of a run.
type tally struct {
	calls, keys, found int
	promised           int // calls that had to succeed
	reasons            map[service.Reason]int
	mostOpen           int
	mostDials          int // the peak number of dials per second to one broker
	simulated          time.Duration
}

// step is how often the pool's limits are checked.
const step = 50 * time.Millisecond

// play simulates scenario p and returns the final state, including any failed checks.
func play(t *testing.T, p *plan, tracing bool) *world {
	w := &world{
		t: t, plan: p, tracing: tracing, begin: time.Now(), network: kafkatest.NewNetwork(),
		links: map[string]*link{}, open: map[string]int{}, dials: map[string][]time.Duration{}, losses: map[string][]time.Duration{},
	}
	w.reasons = map[service.Reason]int{}
	w.start()
	calls := w.callAll()
	w.watch(calls)
	w.end()
	for _, c := range calls {
		w.checkUnchanged(c)
	}
	w.simulated = w.now()
	return w
}

func (w *world) start() {
	if w.plan.advertised == advertiseSilent {
		for _, bp := range w.plan.brokers {
			w.network.SetSilent("elsewhere-"+bp.addr(), true)
		}
	}
	for _, bp := range w.plan.brokers {
		w.brokers = append(w.brokers, w.startBroker(bp))
	}
	cfg := w.plan.pool
	cfg.Dial = w.dial
	for _, bp := range w.plan.bootstrapBrokers() {
		cfg.Bootstrap = append(cfg.Bootstrap, bp.addr())
	}
	cluster, err := pool.NewCluster(cfg)
	if err != nil {
		w.t.Fatal(err)
	}
	w.cluster = cluster
	w.cluster.Start()
	w.finder = service.NewFinder(cluster, w.plan.finder)
}

func (w *world) callAll() []*call {
	calls := make([]*call, len(w.plan.calls))
	for i, cp := range w.plan.calls {
		c := &call{callPlan: cp, number: i}
		calls[i] = c
		w.callers.Go(func() {
			w.run(c)
			w.add(func(t *tally) { t.calls++ })
		})
	}
	return calls
}

// watch checks the pool's limits periodically, until the faults have ended and every call should have returned.
func (w *world) watch(calls []*call) {
	last := w.plan.faultsEnd
	for _, c := range calls {
		last = max(last, c.at+c.timeout+time.Second)
	}
	for w.now() < last {
		time.Sleep(step)
		synctest.Wait()
		if closeAt := w.plan.closeAt; closeAt > 0 && w.now() >= closeAt && w.now() < closeAt+step {
			w.closeFinder()
		}
		w.checkBounds()
	}
	w.mu.Lock()
	returned := w.calls
	w.mu.Unlock()
	if returned < len(calls) {
		w.violate("%d of %d callers hang at %v, a second after the last deadline", len(calls)-returned, len(calls), round(last))
	}
}

// closedBy reports whether the Finder may have been closed by the given time.
func (w *world) closedBy(at time.Duration) bool { return w.plan.closeAt > 0 && at >= w.plan.closeAt }

// checkBounds checks the pool's counters against its limits. All other goroutines must be blocked.
func (w *world) checkBounds() {
	limit := w.plan.pool.MaxConnectionsPerBroker
	for _, b := range w.cluster.Brokers() {
		if b.Open > limit || b.Idle < 0 || b.InUse < 0 || b.Open != b.Idle+b.InUse {
			w.violate("%s:%d has %d connections: %d idle and %d in use; %d are allowed", b.Host, b.Port, b.Open, b.Idle, b.InUse, limit)
		}
	}
	s := w.cluster.Stats()
	// The queue may exceed MaxWaiters, because two kinds of waiters may join it even when it is full: the single metadata
	// refresh, and callers that were handed a broken connection (at most one per connection).
	if most := w.plan.pool.MaxWaiters + 1 + limit*len(w.plan.brokers); s.Waiting > most || s.Waiting < 0 {
		w.violate("%d wait for a connection; %d may", s.Waiting, most)
	}
	if s.Waiting > maxWaiting {
		w.violate("%d batches wait for a connection; there may be %d", s.Waiting, maxWaiting)
	}
	known := 2 * len(w.plan.brokers) // real and advertised addresses
	if s.Dialing < 0 || s.Idle < 0 || s.InUse < 0 || s.Idle+s.InUse+s.Dialing > known*limit {
		w.violate("%d connections are idle, %d in use, %d being made, to %d addresses with %d each", s.Idle, s.InUse, s.Dialing, known, limit)
	}
}

// maxWaiting is how many requests may wait for a pool connection at once. Each of the 3 key types may have 3
// FindCoordinator requests waiting: one for new keys, one for retries, and one for keys that the Finder suspects of making
// requests fail. In addition, 1 Metadata request may wait.
const maxWaiting = 3*3 + 1

// end closes the Finder, the pool and the brokers, and checks for leaks.
func (w *world) end() {
	w.awaitIdle()
	w.closeFinder()
	before := w.now()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if err := w.cluster.Close(ctx); err != nil {
		w.violate("closing the pool: %v", err)
	}
	if took := w.now() - before; took > 100*time.Millisecond {
		w.violate("closing the pool took %v", took)
	}
	synctest.Wait()
	if s := w.cluster.Stats(); s.Idle != 0 || s.InUse != 0 || s.Dialing != 0 || s.Waiting != 0 {
		w.violate("after Close %d connections are idle, %d in use, %d being made, and %d callers wait", s.Idle, s.InUse, s.Dialing, s.Waiting)
	}
	w.mu.Lock()
	for addr, n := range w.open {
		if n != 0 {
			w.violateLocked("after Close %d connections to %s are open", n, addr)
		}
	}
	w.mu.Unlock()
	for _, b := range w.brokers {
		b.stub.Down()
	}
	w.background.Wait()
}

// awaitIdle waits until no connection is in use and nobody is waiting for one. The test fails if this takes too long,
// because the Finder must stop sending requests once its callers are gone.
func (w *world) awaitIdle() {
	timeout := w.plan.finder.RequestTimeout + w.plan.pool.AcquireTimeout + 2*time.Second
	for until := w.now() + timeout; ; {
		s := w.cluster.Stats()
		if s.InUse == 0 && s.Waiting == 0 {
			return
		}
		if w.now() > until {
			w.violate("%v after the last caller %d connections are in use and %d wait for one", timeout, s.InUse, s.Waiting)
			return
		}
		time.Sleep(step / 4)
		synctest.Wait()
	}
}

func (w *world) closeFinder() {
	before := w.now()
	if err := w.finder.Close(context.Background()); err != nil {
		w.violate("closing the Finder: %v", err)
	}
	if took := w.now() - before; took > tolerance {
		w.violate("closing the Finder took %v", took)
	}
}

func (w *world) now() time.Duration { return time.Since(w.begin) }

func (w *world) sleepUntil(at time.Duration) { time.Sleep(at - w.now()) }

func (w *world) record(e event) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.events = append(w.events, e)
	return len(w.events) - 1
}

func (w *world) event(i int) event {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.events[i]
}

func (w *world) add(f func(*tally)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f(&w.tally)
}

func (t *tally) count(r *service.Result) {
	t.keys++
	if r.Err == nil {
		t.found++
	} else {
		t.reasons[r.Err.Reason]++
	}
}

func (w *world) trace(format string, args ...any) {
	if w.tracing {
		w.t.Logf("%8.3fs %s", w.now().Seconds(), fmt.Sprintf(format, args...))
	}
}

func (w *world) violate(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.violateLocked(format, args...)
}

func (w *world) violateLocked(format string, args ...any) {
	w.violations = append(w.violations, fmt.Sprintf("%.3fs: ", w.now().Seconds())+fmt.Sprintf(format, args...))
}

// report lists the first ten violations, and counts the rest.
func (w *world) report() string {
	const shown = 10
	list := w.violations
	if len(list) > shown {
		list = append(list[:shown:shown], fmt.Sprintf("and %d more", len(w.violations)-shown))
	}
	return strings.Join(list, "\n")
}
