package service

import (
	"slices"
	"time"
)

// One bad key can make a broker or a proxy close the connection, send an invalid response, or go silent. The request is
// then lost for all of its keys. The Finder isolates such a key, so that the other keys get their results.
//
// A key becomes a suspect when its requests are lost twice in a row. One loss is not enough, because every restart of a
// broker closes connections. Suspects are sent separately from other keys, one batch at a time, so that they never
// occupy more than one connection. After each further loss, a suspect's next batch has at most an eighth as many keys,
// until the suspect is alone. A key stops being a suspect as soon as a broker answers for it, even if the response is
// so late that the Finder has already counted the request as lost.
//
// While a suspect is in flight, new calls for that key are held back until its next batch. That way, calls that repeat
// a bad key don't put it into batches with good keys.

const (
	// suspectAfter is the number of lost requests in a row that makes a key a suspect.
	suspectAfter = 2
	// splitFactor is how many times smaller a suspect's next batch is than the batch that was lost.
	splitFactor = 8
	// The timeout of a batch of suspects starts at minSuspectTimeout. It is short because the other suspects must wait
	// for that batch. It doubles each time that it expires, up to maxSuspectTimeout, because the brokers may just be slow.
	minSuspectTimeout, maxSuspectTimeout = 250 * time.Millisecond, 3 * time.Second
	// failuresBeforePause is the number of failed batches of suspects in a row after which the next batch must pause.
	failuresBeforePause = 3
)

// suspicion counts the requests for a key that got no valid response. After suspectAfter of them in a row, the key is a
// suspect: it may itself be the cause.
type suspicion struct {
	lost   int       // how many requests in a row were lost
	since  time.Time // when the first of those requests was lost
	atMost int       // the maximum number of keys in the lookup's next batch; 0 means no limit
}

// countLoss records a lost request. keys is the number of keys that the request carried.
func (s *suspicion) countLoss(keys int, now time.Time) {
	if s.lost == 0 {
		s.since = now
	}
	s.lost++
	if s.lost >= suspectAfter {
		s.atMost = (keys + splitFactor - 1) / splitFactor
	}
}

func (s *suspicion) suspect() bool { return s.lost >= suspectAfter }

// isolation holds the state that determines the timeout of a batch of suspects, and the pause before it.
type isolation struct {
	timeout  time.Duration // how long the next batch waits for a response
	failures int           // how many batches in a row were lost
	// lateAt is when a batch last turned out to be only slow: it took long enough to be hedged, but did not time out.
	// lateTook is how long that batch took.
	lateAt   time.Time
	lateTook time.Duration
}

// timeoutAfter returns a timeout that leaves ample time to a broker whose last response took the given time.
func timeoutAfter(took time.Duration) time.Duration {
	return min(maxSuspectTimeout, minSuspectTimeout+4*took)
}

// timeoutFor returns how long a batch of these suspects waits for a response. The wait is longer if a slow response has
// arrived since one of them first lost a request, because the cause may then be a slow broker and not a bad key. A short
// timeout would close a working connection, and make the pool avoid a healthy broker.
func (s *isolation) timeoutFor(suspects []*lookup) time.Duration {
	if slices.ContainsFunc(suspects, func(l *lookup) bool { return s.lateAt.After(l.since) }) {
		return max(s.timeout, timeoutAfter(s.lateTook))
	}
	return s.timeout
}

// pause returns how long the next batch of suspects waits before it starts. It backs off after repeated failures,
// because the brokers may be at fault instead of the keys.
func (s *isolation) pause() time.Duration {
	if s.failures < failuresBeforePause {
		return 0
	}
	return backoff(min(s.failures-failuresBeforePause, 2))
}

// isolate prepares a batch of suspects, which are keys that may be breaking their requests. It shortens the batch's
// timeout, and makes new calls for these keys wait until the batch has ended. The caller holds Finder.mu.
func (p *pending) isolate(b *batch) {
	b.times.deadline = b.times.began.Add(min(p.isolation.timeoutFor(b.lookups), b.times.deadline.Sub(b.times.began)))
	for _, l := range b.lookups {
		l.held = true
		// New calls for the key wait on this placeholder lookup. It is in no queue, so no batch sends it.
		p.suspects.keys[l.key] = &lookup{key: l.key, long: l.long, suspicion: l.suspicion}
	}
}

// mergeHeldCalls adds to l the calls that asked for its key while the key was in flight as a suspect. Until now, those
// calls have waited on a placeholder (see isolate). The caller holds Finder.mu.
func (p *pending) mergeHeldCalls(l *lookup) {
	if !l.held {
		return
	}
	l.held = false
	if heldBack := p.suspects.keys[l.key]; heldBack != nil && !heldBack.queued {
		l.join(heldBack.slots...)
		p.suspects.remove(heldBack)
	}
}

// stopHolding is for a lookup that was sent as a suspect, but won't be retried as one. Calls that asked for its key in
// the meantime are waiting on a placeholder (see isolate), so stopHolding queues an ordinary lookup for them. The caller
// holds Finder.mu.
func (p *pending) stopHolding(l *lookup) {
	if l.held {
		l.held = false
		p.addAgain(&lookup{key: l.key, long: l.long, held: true})
	}
}

// clearSuspect turns a suspect back into an ordinary key, because a broker has answered for it after all. The response
// was so late that hedgeIfDue had already counted the request as lost. If the key stayed a suspect, new calls for it
// would wait behind other suspects and get their short timeout. The caller holds Finder.mu.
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

// updateSuspicions updates each key's count of lost requests after the batch has finished. It resets the count of the
// keys that got a response, and raises it for the keys whose request was lost. The caller holds Finder.mu.
func (b *batch) updateSuspicions() {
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
		b.blame(b.countLostRequest(b.lookups[b.answered:], now))
	}
	b.p.isolation.adapt(b, loss, now)
}

// countLostRequest adds one to the count of lost requests of each unanswered key, and returns the lookups that it has
// counted. If each key had its own request, it counts only the first one, because the broker never got to the later
// requests.
func (b *batch) countLostRequest(unanswered []*lookup, now time.Time) []*lookup {
	if b.single {
		unanswered = unanswered[:min(1, len(unanswered))]
	}
	for _, l := range unanswered {
		l.countLoss(len(unanswered), now)
	}
	return unanswered
}

// blame adds "this happens only for this key" to a key's error, if the key is evidently the cause. That is so if its
// requests keep getting lost, it was alone in the last one, and brokers have answered for other keys in the meantime.
func (b *batch) blame(lost []*lookup) {
	l := lost[0]
	isolated := len(lost) == 1 && l.suspect() && b.p.f.answeredAt.After(l.since)
	if isolated {
		blamed := *b.results[b.answered].Err // other keys share the error
		blamed.Detail += "; this happens only for this key, and other keys work"
		b.results[b.answered].Err = &blamed
	}
}

// adapt updates the timeout and the pause for the next batch of suspects, after the batch b has finished. loss is the
// error of b's lost request, or nil if it lost none.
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
		s.timeout = min(maxSuspectTimeout, 2*s.timeout)
	}
}

// breaksRequests reports whether one bad key could have caused this error for a whole request.
func breaksRequests(e *LookupError) bool {
	switch e.Reason {
	case ReasonBrokerUnreachable, ReasonInvalidAnswer, ReasonNotAKafkaBroker, ReasonDeadlineExceeded:
		return true
	default:
		return false
	}
}
