package service

import "time"

// If a response is late, the broker may be frozen, so the Finder must ask another broker in time. But all brokers may be
// equally slow, so the Finder must not give up on the first request either. It therefore hedges: it keeps waiting, and
// also sends the keys to another broker, or to the same broker if there is no other. Each key gets the first final result
// that arrives.
//
// A batch is hedged at most once, at the earlier of the two times below. Both depend on how much time the waiting calls
// have left when the batch begins.
//
//   - After half of the time that the most urgent call has left, but at least 0.25 s and at most 1 s. This time applies
//     only if there is another broker, and the batch's broker has been silent on all connections.
//   - After half of the time that the least urgent call has left, but at least 1 s, and never later than RequestTimeout.
//
// Hedging doesn't cancel the original request. That request times out when the least urgent call does, but its timeout is
// at least minExchange and at most RequestTimeout.
//
// For example, suppose that a call has a timeout of 5 s. If its broker sends nothing on any connection, the keys go to
// another broker after 1 s. If the broker is still answering other requests, the keys go after 2.5 s. At 5 s, a key
// without a final result gets the error of an earlier attempt, or DEADLINE_EXCEEDED.
//
// A batch of suspects (keys that may be breaking their requests; see finder_isolate.go) is never hedged.

const (
	minHedge = 250 * time.Millisecond
	maxHedge = time.Second
	// minExchange is the minimum timeout of a batch, even if its calls have less time left. The reason is that a timeout
	// makes the pool close the connection, which may well be healthy. RequestTimeout and [pending.isolate] can still shorten
	// the timeout.
	minExchange = time.Second
)

// times holds when a batch began, when it is hedged (its keys are also sent to another broker), and when it times out.
type times struct {
	began         time.Time
	hedgeIfSilent time.Time
	hedge         time.Time
	deadline      time.Time
}

// timesFor returns the [times] of a batch that begins now, following the rules at the top of this file. The
// caller holds Finder.mu.
func (p *pending) timesFor(lookups []*lookup) times {
	now := time.Now()
	limit := p.f.cfg.RequestTimeout
	shortest, longest := timeLeft(lookups, now, limit)
	after := func(d time.Duration) time.Time { return now.Add(min(limit, max(minExchange, d))) }
	t := times{began: now, hedge: after(longest / 2), deadline: after(longest)}
	t.hedgeIfSilent = t.hedge
	if p.f.cluster.Known() > 1 {
		t.hedgeIfSilent = now.Add(min(maxHedge, max(minHedge, shortest/2)))
	}
	return t
}

// timeLeft returns the shortest and the longest time until the deadline of a call that waits for the lookups. For a call
// without a deadline, that time is requestTimeout. The result "shortest" never exceeds requestTimeout.
func timeLeft(lookups []*lookup, now time.Time, requestTimeout time.Duration) (shortest, longest time.Duration) {
	shortest = requestTimeout
	for _, l := range lookups {
		for _, s := range l.slots {
			left := requestTimeout
			if deadline := s.call.deadline; !deadline.IsZero() {
				left = deadline.Sub(now)
			}
			shortest = min(shortest, left)
			longest = max(longest, left)
		}
	}
	return shortest, longest
}

// armHedge starts the timer that sends the batch's keys to another broker if the response is late. The caller holds
// Finder.mu.
func (b *batch) armHedge() {
	if b.lease != nil && len(b.lookups) > 0 {
		b.hedge = time.AfterFunc(time.Until(b.times.hedgeIfSilent), b.hedgeIfDue)
	}
}

// hedgeIfDue queues the batch's unanswered keys for another broker. A timer calls it when the response is late. A broker
// that still answers other requests is slow but not frozen, so it gets more time first.
func (b *batch) hedgeIfDue() {
	f := b.p.f
	f.mu.Lock()
	defer f.mu.Unlock()
	if b.finished || f.closed {
		return
	}
	now := time.Now()
	answersOthers := b.lease.SilentFor() < now.Sub(b.times.began)/2
	if answersOthers && now.Before(b.times.hedge) {
		b.hedge.Reset(b.times.hedge.Sub(now))
		return
	}
	b.hedged = true
	b.p.hedged++
	b.countLostRequest(b.lookups[b.delivered:], now)
	b.sendElsewhere()
}

// sendElsewhere queues the unanswered lookups again, for another broker. It queues copies, because a new
// call can join a queued lookup. An original is already in flight, so its result could be older than the new
// call. The caller holds Finder.mu.
func (b *batch) sendElsewhere() {
	p := b.p
	brokers := p.f.cluster.Known()
	retried := 0
	for _, l := range b.lookups {
		if l.wanted() {
			p.addAgain(l.again(b.lease.Addr(), brokers))
			retried++
		}
	}
	if retried > 0 {
		p.f.retried(p.keyType, retried)
	}
	p.dispatch()
}
