package service

import (
	"slices"
	"time"
)

// A broker or a proxy may choke on one key, and then close the connection, send nonsense,
// or fall silent. The request is then lost for all of its keys. The Finder isolates such a
// key, so that the other keys get their results.
//
// A key whose requests were lost twice in a row is a suspect. One loss is not enough,
// because every restart of a broker closes connections. Suspects are looked up apart
// from other keys, one batch at a time, so that they never hold more than one
// connection. Each time a suspect is lost again, it shares its next request with an
// eighth of the keys, until it is alone. A response clears all keys in it, even if it comes
// so late that the Finder has counted its request as lost.
//
// While a suspect is in flight, new calls for it wait for its next batch. So calls that
// repeat a bad key do not spread it among other keys.

const (
	suspectAfter = 2
	divisor      = 8
	// A batch of suspects waits for a response for minSilence at first, doubling to
	// maxSilence while brokers are silent: they may be slow. Then the other suspects have their turn.
	minSilence, maxSilence = 250 * time.Millisecond, 3 * time.Second
	// freeFailures is how many batches of suspects may fail in a row without a pause.
	freeFailures = 3
)

// suspicion is a lookup's history of lost requests.
type suspicion struct {
	lost   int       // requests in a row
	since  time.Time // the first of them
	atMost int       // keys in its next batch; 0 is any number
}

// lose counts a lost request, which had this number of keys.
func (s *suspicion) lose(keys int, now time.Time) {
	if s.lost == 0 {
		s.since = now
	}
	s.lost++
	if s.lost >= suspectAfter {
		s.atMost = (keys + divisor - 1) / divisor
	}
}

func (s *suspicion) suspect() bool { return s.lost >= suspectAfter }

// isolation paces the batches of suspects.
type isolation struct {
	timeout  time.Duration // for a response
	failures int           // batches in a row that were lost
	// lateAt is when a broker last reacted to a request that was hedged, and lateTook is how long it had needed.
	lateAt   time.Time
	lateTook time.Duration
}

// timeoutAfter is the timeout that leaves ample time to a broker that took so long.
func timeoutAfter(took time.Duration) time.Duration { return min(maxSilence, minSilence+4*took) }

// timeoutFor is how long a batch of these suspects waits for a response. If a broker has proved to be slow since they
// were first lost, a shorter wait would close its connection in vain, and the pool would then avoid a good broker.
func (s *isolation) timeoutFor(suspects []*lookup) time.Duration {
	if slices.ContainsFunc(suspects, func(l *lookup) bool { return s.lateAt.After(l.since) }) {
		return max(s.timeout, timeoutAfter(s.lateTook))
	}
	return s.timeout
}

// pause is how long the next batch waits: it may be the brokers that fail, not the keys.
func (s *isolation) pause() time.Duration {
	if s.failures < freeFailures {
		return 0
	}
	return backoff(min(s.failures-freeFailures, 2))
}

// isolate prepares a batch of suspects. The caller holds Finder.mu.
func (p *pending) isolate(b *batch) {
	b.times.deadline = b.times.began.Add(min(p.isolation.timeoutFor(b.lookups), b.times.deadline.Sub(b.times.began)))
	for _, l := range b.lookups {
		l.held = true
		p.suspects.keys[l.key] = &lookup{key: l.key, long: l.long, suspicion: l.suspicion} // for new calls
	}
}

// release merges a suspect that is back from its batch with the calls that it has held back. The caller holds Finder.mu.
func (p *pending) release(l *lookup) {
	if !l.held {
		return
	}
	l.held = false
	if heldBack := p.suspects.keys[l.key]; heldBack != nil && !heldBack.queued {
		l.join(heldBack.slots...)
		p.suspects.remove(heldBack)
	}
}

// stopHolding lets the calls that a suspect has held back go ahead without it. The caller holds Finder.mu.
func (p *pending) stopHolding(l *lookup) {
	if l.held {
		l.held = false
		p.addAgain(&lookup{key: l.key, long: l.long, held: true})
	}
}

// clearSuspect clears a key that a broker has answered after its batch was hedged. The hedge counted the request as
// lost, so the key may be a suspect by now, and new calls for it would wait for other suspects and get their short
// timeout. The caller holds Finder.mu.
func (p *pending) clearSuspect(key string) {
	suspect := p.suspects.keys[key]
	if suspect == nil {
		return
	}
	p.suspects.remove(suspect)
	cleared := suspect.again("", 0) // a copy, because the line may still point to the suspect
	cleared.suspicion = suspicion{}
	p.addAgain(cleared)
	p.dispatch()
}

// judge updates the suspicion against each key of a finished batch. The caller holds Finder.mu.
func (b *batch) judge() {
	if b.lease == nil {
		return
	}
	now := time.Now()
	if b.answered > 0 {
		b.p.f.answeredAt = now
		for _, l := range b.lookups[:b.answered] {
			l.suspicion = suspicion{}
		}
	}
	var loss *LookupError
	if b.answered < len(b.results) && breaksRequests(b.results[b.answered].Err) {
		loss = b.results[b.answered].Err
		b.blame(b.loseRequest(b.lookups[b.answered:], now))
	}
	b.p.isolation.adapt(b, loss, now)
}

// loseRequest counts a lost request against its keys, and returns them. If each key had its own request, only the first
// one counts, because the broker never got to the others.
func (b *batch) loseRequest(unanswered []*lookup, now time.Time) []*lookup {
	if b.single {
		unanswered = unanswered[:min(1, len(unanswered))]
	}
	for _, l := range unanswered {
		l.lose(len(unanswered), now)
	}
	return unanswered
}

// blame says in the error of a suspect that it fails on its own, while the brokers answer other keys.
func (b *batch) blame(lost []*lookup) {
	l := lost[0]
	isolated := len(lost) == 1 && l.suspect() && b.p.f.answeredAt.After(l.since)
	if isolated {
		blamed := *b.results[b.answered].Err // other keys share the error
		blamed.Detail += "; this happens only for this key, and other keys work"
		b.results[b.answered].Err = &blamed
	}
}

// adapt sets the pace of the next batch of suspects. loss is the error with which b has lost a request, or nil.
func (s *isolation) adapt(b *batch, loss *LookupError, now time.Time) {
	took := now.Sub(b.times.began)
	timedOut := loss != nil && loss.Reason == ReasonDeadlineExceeded
	if b.hedged && !timedOut {
		s.lateAt = now
		s.lateTook = took
	}
	if !b.hasSuspects() || len(b.lookups) == 0 {
		return
	}
	if loss == nil || b.answered > 0 {
		s.failures = 0
		s.timeout = timeoutAfter(took)
		return
	}
	s.failures++
	if timedOut {
		s.timeout = min(maxSilence, 2*s.timeout)
	}
}

// breaksRequests reports whether the error could come from a broker that chokes on a key.
func breaksRequests(e *LookupError) bool {
	switch e.Reason {
	case ReasonBrokerUnreachable, ReasonInvalidAnswer, ReasonNotAKafkaBroker, ReasonDeadlineExceeded:
		return true
	default:
		return false
	}
}
