package service

import "time"

// If a response is late, the broker may be frozen, so the Finder must ask another broker in time. But all brokers may be
// equally slow, so the Finder must not give up on the first request either. It therefore hedges: it keeps waiting, and
// also sends the keys to another broker, or to the same broker if there is no other. Each key gets the first final result
// that arrives.
//
// A batch is hedged at most once, at one of the two times below. Both depend on how much time the waiting calls have left
// when the batch begins.
//
//   - A broker that is silent on all connections seems frozen. If there is another broker, the Finder hedges after half
//     of the most urgent call's remaining time, or after half of RequestTimeout if that is shorter. This delay is at least
//     0.25 s and at most 1 s.
//   - Otherwise the Finder is more patient, and hedges after half of the least urgent call's remaining time. This delay
//     is raised to at least 1 s, and then capped at RequestTimeout.
//
// For example, suppose that a call has a timeout of 5 s, and the cluster has several brokers. If the first broker is
// completely silent, the keys go to another broker after 1 s (maxHedge). If the first broker still answers other requests,
// the Finder waits 2.5 s, half of the timeout.
//
// Hedging doesn't cancel the original request, because its response may still arrive first. That request stays open until
// the latest deadline among its calls. For example, if two calls have 2 s and 4 s left, its timeout is 4 s. The timeout is
// at least minExchange, but never more than RequestTimeout.
//
// A batch of suspects (keys that may be breaking their requests; see finder_isolate.go) is never hedged.

const (
	minHedge = 250 * time.Millisecond
	maxHedge = time.Second
	// minExchange is the least time that a batch waits for a response, even if the callers waiting for the batch give up
	// sooner. The pool closes a connection when a request on it times out. Without this minimum, a call with a 1 ms deadline
	// could close a healthy connection. A shorter timeout from RequestTimeout or [pending.isolate] takes precedence.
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

// timeLeft returns the shortest and the longest time until a deadline, among the calls that have joined the lookups. A call
// that has stopped waiting still counts until [lookup.wanted] removes it.
func timeLeft(lookups []*lookup, now time.Time, requestTimeout time.Duration) (shortest, longest time.Duration) {
	// Start at requestTimeout, so that the shortest time never exceeds it.
	shortest = requestTimeout
	for _, l := range lookups {
		for _, s := range l.slots {
			// A call without a deadline counts as having requestTimeout left.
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

// sendElsewhere queues the batch's keys again if a call is still waiting for them, so that another broker can answer while
// this batch keeps waiting. That includes keys that this broker has already answered with an error that needs a retry. The
// caller holds Finder.mu.
func (b *batch) sendElsewhere() {
	p := b.p
	brokers := p.f.cluster.Known()
	retried := 0
	for _, l := range b.lookups {
		if l.wanted() {
			// A call must not get the response to a request that was sent before the call began. The original lookup has already
			// been sent. If we put it back in the queue, new calls could join it and get that older response. So put an unsent
			// copy in the queue instead.
			p.addAgain(l.copyForResend(b.lease.Addr(), brokers))
			retried++
		}
	}
	if retried > 0 {
		p.f.retried(p.keyType, retried)
	}
	p.dispatch()
}
