package service

import "time"

// A broker that is slow to respond may be paused, or cut off, so another must be asked in
// time. Or all brokers are slow, so its response must not be thrown away. So the Finder
// hedges: it sends the keys to another broker too, or to the same one if there is no other, and
// the first final result of each counts. It does so once per batch:
//
//   - after half of the shortest timeout among the waiting calls, but at least 0.25 s and at
//     most 1 s, if there is another broker and this one has been silent on all connections
//   - after half of the longest timeout, but at least 1 s, in any case
//
// The first request stays in flight until the longest timeout ends, but no longer than
// RequestTimeout.
//
// For example, a call has 5 s. If its broker is silent, the keys go to another one after 1 s, and
// if it only takes long, after 2.5 s. At 5 s, a key without a final result gets its last error,
// or DEADLINE_EXCEEDED.

const (
	minHedge, maxHedge = 250 * time.Millisecond, time.Second
	// minExchange is the least that a broker gets to respond in. A call may have less time,
	// but then the connection can still be used again.
	minExchange = time.Second
)

// times are those of a batch.
type times struct {
	began         time.Time
	hedgeIfSilent time.Time
	hedge         time.Time
	deadline      time.Time
}

// timesFor returns the times of a batch that begins now. Finder.mu is held.
func (p *pending) timesFor(lookups []*lookup) times {
	now := time.Now()
	limit := p.f.cfg.RequestTimeout
	shortest, longest := limit, time.Duration(0)
	for _, l := range lookups {
		for _, s := range l.slots {
			timeout := limit
			if d := s.call.deadline; !d.IsZero() {
				timeout = d.Sub(now)
			}
			shortest, longest = min(shortest, timeout), max(longest, timeout)
		}
	}
	within := func(d time.Duration) time.Time { return now.Add(min(limit, max(minExchange, d))) }
	t := times{began: now, hedge: within(longest / 2), deadline: within(longest)}
	t.hedgeIfSilent = t.hedge
	if p.f.cluster.Known() > 1 {
		t.hedgeIfSilent = now.Add(min(maxHedge, max(minHedge, shortest/2)))
	}
	return t
}

// armHedge has the batch hedged if it takes long. Finder.mu is held.
func (b *batch) armHedge() {
	if b.lease != nil && len(b.lookups) > 0 {
		b.hedge = time.AfterFunc(time.Until(b.times.hedgeIfSilent), b.sendElsewhere)
	}
}

// sendElsewhere hedges the batch. Calls that join the new lookups wait for these alone,
// since the first request was sent before they came.
func (b *batch) sendElsewhere() {
	p, f := b.p, b.p.f
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	if b.over || f.closed {
		return
	}
	if now.Before(b.times.hedge) && b.lease.SilentFor() < now.Sub(b.times.began)/2 {
		b.hedge.Reset(b.times.hedge.Sub(now)) // it answers others
		return
	}
	b.hedged = true
	p.hedged++
	brokers, retries := f.cluster.Known(), 0
	silent := b.lookups[b.delivered:]
	for i, l := range silent {
		if !b.single {
			l.lose(len(silent), now)
		} else if i == 0 {
			l.lose(1, now)
		}
	}
	for _, l := range b.lookups {
		if l.wanted() {
			p.addAgain(l.again(b.lease.Addr(), brokers))
			retries++
		}
	}
	if retries > 0 {
		f.retried(p.keyType, retries)
	}
	p.dispatch()
}
