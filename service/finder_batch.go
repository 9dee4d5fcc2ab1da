package service

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
)

// A batch is lookups that go to one broker together, once. Its goroutine waits for a
// connection, takes the keys, exchanges them, and delivers the results. Keys without a
// final result go back to pending.
type batch struct {
	p       *pending
	from    *line
	lease   *pool.Lease // nil: there was no connection
	lookups []*lookup
	times   times
	trace   context.Context //nolint:containedctx // of the batch's span
	traced  func([]Result)  // ends the span

	results  []Result // of the first lookups, in order
	answered int      // how many of them are from responses
	single   bool     // each key has a request of its own
	sample   bool     // some keys stand for their partitions
	// forPartition reports that the broker has no authorizer. It is not known unless sample is set.
	forPartition bool

	// Guarded by Finder.mu:
	delivered int         // of the results
	hedge     *time.Timer // see hedge.go
	hedged    bool
	over      bool
}

// yields is how often a batch lets other goroutines run before it takes its keys. Under
// load it wakes up together with callers that are about to ask: first those whom the last
// response woke, then those whom the network did. Without the yields, 64 callers cost Kafka
// three times as many requests.
const yields = 2

// send sends one batch of keys from a line.
func (p *pending) send(from *line) {
	avoid := p.gather(from)
	lease, err := p.f.acquire(p.minVersion, avoid)
	for range yields {
		runtime.Gosched()
	}
	b := p.newBatch(from, lease, avoid)
	if err == nil && len(b.lookups) > 0 {
		err = b.exchange()
	}
	b.finish(err)
}

// newBatch takes the keys. From here on no call can join them, so no result is older than
// its call.
func (p *pending) newBatch(from *line, lease *pool.Lease, avoid []string) *batch {
	b := &batch{p: p, from: from, lease: lease, single: lease != nil && lease.FindCoordinatorVersion() < kafkawire.FirstBatched}
	p.f.mu.Lock()
	defer p.f.mu.Unlock()
	switch {
	case lease == nil: // all keys get the error
		b.lookups = from.takeAll()
	case slices.Contains(avoid, lease.Addr()): // the pool had no other broker
		b.lookups = from.take(p.capacity(from, lease), "")
	default:
		b.lookups = from.take(p.capacity(from, lease), lease.Addr())
	}
	b.times = p.timesFor(b.lookups)
	b.sample = slices.ContainsFunc(b.lookups, func(l *lookup) bool { return l.sample })
	if from == &p.suspects {
		p.isolate(b)
	} else {
		p.taking = false
		p.dispatch()
		b.armHedge()
	}
	b.trace, b.traced = p.f.traceBatch(b)
	return b
}

// exchange sends the requests and reads the responses. After an error no more come.
func (b *batch) exchange() (err error) {
	defer func() {
		if r := recover(); r != nil {
			b.p.f.cfg.Logger.Error("a batch panicked", "key_type", b.p.keyType.String(), "keys", len(b.lookups),
				"panic", fmt.Sprint(r), "stack", string(debug.Stack()))
			b.lease.Retire() // its stream may hold unread bytes
			err = errPanicked
		}
	}()
	if b.sample {
		if b.forPartition, err = b.p.f.byPartition.check(timeLimit{b.trace, b.times.deadline}, b.p.keyType, b.lease); err != nil {
			return err
		}
	}
	v := b.lease.FindCoordinatorVersion()
	if v >= kafkawire.FirstBatched {
		if err := b.request(v); err != nil || !oneKeyMayHaveFailedAll(b.results) {
			return err
		}
		b.results, b.answered = nil, 0
		b.p.f.mu.Lock()
		b.single = true
		b.p.f.mu.Unlock()
	}
	return b.request(v)
}

var errPanicked = errors.New("a batch panicked")

// request asks for all keys, in one request or each in one of its own.
func (b *batch) request(v kafkawire.Version) error {
	keys := make([]string, len(b.lookups))
	for i, l := range b.lookups {
		keys[i] = l.key
	}
	perRequest := len(keys)
	if b.single {
		perRequest = 1
	}
	x := lookupExchange{lease: b.lease, keyType: b.p.keyType, received: b.received}
	for some := range slices.Chunk(keys, perRequest) {
		x.add(some)
	}
	exchanged := b.observe(len(x.requests), v)
	answered, err := b.lease.Exchange(timeLimit{b.trace, b.times.deadline}, x.requests, x.responses, v, b.p.f.cfg.PipelineWindow)
	exchanged(answered, err)
	return err
}

// received takes the results of one response. The last ones are delivered by finish, when
// the connection is free for the next batch.
func (b *batch) received(results []Result) {
	for i := range results {
		results[i].forPartition = b.forPartition
	}
	if b.results == nil {
		b.results = results
	} else {
		b.results = append(b.results, results...)
	}
	b.answered = len(b.results)
	if b.answered == len(b.lookups) {
		return
	}
	brokers := b.p.f.cluster.Known()
	b.p.f.mu.Lock()
	defer b.p.f.mu.Unlock()
	b.deliver(brokers)
}

// finish gives the connection back, delivers the remaining results, and has the keys
// without a final one looked up again.
func (b *batch) finish(err error) {
	p, f := b.p, b.p.f
	if err != nil {
		lost := Result{Err: b.failure(err)}
		for range b.lookups[b.answered:] {
			b.results = append(b.results, lost)
		}
	}
	b.traced(b.results)
	if b.lease != nil {
		dropLostSession(b.lease, b.results)
		b.compareBrokers()
		b.lease.Release()
	}
	brokers := f.cluster.Known()

	f.mu.Lock()
	defer f.mu.Unlock()
	b.over = true
	p.batches--
	if b.hedge != nil {
		b.hedge.Stop()
	}
	b.judge()
	b.deliver(brokers)
	if b.hedged {
		p.hedged-- // other batches have the keys without a final result
	} else {
		b.retry(brokers)
	}
	if b.from == &p.suspects {
		p.isolating = false
	}
	if p.batches-p.hedged <= 1 {
		p.endLinger()
	}
	p.dispatch()
}

func (b *batch) addr() string {
	if b.lease == nil {
		return ""
	}
	return b.lease.Addr()
}

// failure is the error of the keys that got no response.
func (b *batch) failure(err error) *LookupError {
	switch {
	case errors.Is(err, errPanicked):
		return failure(ReasonInternal, err.Error())
	case b.lease == nil:
		return acquireFailure(err)
	default:
		return exchangeFailure(err, b.lease.Addr(), time.Since(b.times.began))
	}
}

// compareBrokers has the pool avoid brokers that could not resolve a key that this one has resolved.
func (b *batch) compareBrokers() {
	found := false
	for i := range b.results {
		if b.results[i].Err != nil {
			continue
		}
		if !found {
			b.lease.Found()
			found = true
		}
		if l := b.lookups[i]; l.retries > 0 && len(l.tried) > 0 && !slices.Contains(l.tried, b.lease.Addr()) {
			b.p.f.cluster.Shun(l.tried)
			return
		}
	}
}

// deliver gives the calls the results that it has not delivered yet. Errors that are not
// final are noted, for calls whose deadline comes before a better result.
func (b *batch) deliver(brokers int) {
	for ; b.delivered < len(b.results); b.delivered++ {
		l, r := b.lookups[b.delivered], b.results[b.delivered]
		switch {
		case b.decide(b.delivered, brokers) == final:
			l.deliver(r)
		case !b.hedged || r.Err.Kafka:
			l.note(r)
		}
		if b.hedged && b.delivered < b.answered {
			b.p.clearSuspect(l.key)
		}
	}
}

// decide says what happens to the i-th key.
func (b *batch) decide(i, brokers int) decision {
	l, e := b.lookups[i], b.results[i].Err
	a := attempt{connected: b.lease != nil, brokers: brokers, retries: l.retries, opinions: l.opinions}
	if i >= b.answered {
		a.shared = len(b.lookups) > 1 && (!b.single || i > b.answered)
		a.suspect = l.suspect()
	}
	if e != nil && brokerFailed(e) {
		a.failed = len(with(l.failed, b.addr()))
	}
	return decide(e, a)
}

// retry has the keys looked up again for which calls still wait.
func (b *batch) retry(brokers int) {
	later := map[int][]*lookup{} // by the number of retries
	retries := 0
	for i, l := range b.lookups {
		wanted := l.wanted()
		if l.held && (!wanted || !l.suspect()) { // the calls that came meanwhile need not wait any more
			b.p.addAgain(&lookup{key: l.key, long: l.long, held: true})
			l.held = false
		}
		if !wanted {
			continue
		}
		retries++
		next := l.again(b.addr(), brokers)
		next.retries++
		switch e := b.results[i].Err; {
		case brokerFailed(e):
			next.failed = with(l.failed, b.addr())
		case e.Kafka:
			next.failed = nil
			if !e.Retriable {
				next.opinions++
			}
		}
		if b.decide(i, brokers) == retryNow {
			b.p.addAgain(next)
		} else {
			later[l.retries] = append(later[l.retries], next)
		}
	}
	for earlier, lookups := range later {
		b.p.addLater(backoff(earlier), lookups)
	}
	if retries > 0 && b.lease != nil {
		b.p.f.retried(b.p.keyType, retries)
	}
}
