package service

import (
	"slices"
	"time"
)

// One bad key in a request can make a broker or a proxy close the connection, send an invalid response, or
// go silent. The request is then called lost, and none of its keys gets a result. This file isolates the bad
// key, so that the other keys succeed.
//
// The Finder can't tell which key is bad, so it narrows the keys down. After two lost requests in a row, a key becomes a
// suspect. Suspects are sent apart from ordinary keys, one batch per key type at a time, so that they can't tie up many
// connections. Their batches shrink with each loss, for example from 64 keys to 8 and then to 1. A valid response for a
// key, however late, clears the suspicion.
//
// While the Finder is retrying a suspected key, a new call for the same key waits until the retry has ended, because
// sending the key in an ordinary batch could make the good keys in that batch fail too.

const (
	// suspectAfter is the number of lost requests in a row after which the Finder suspects that a key in them is the cause.
	// A request is lost if it gets no valid response.
	suspectAfter = 2
	// splitFactor controls how fast the Finder narrows down a bad key. Suppose that a batch of 80 suspected keys gets no
	// valid response. The Finder divides 80 by splitFactor, and retries the keys in batches of at most 10.
	splitFactor = 8
	// minSuspectTimeout and maxSuspectTimeout bound the timeout for retrying keys that may be making requests hang (see
	// [suspicion]). These retries run one batch at a time per key type. The timeout starts short, so that one hanging batch
	// doesn't hold up the others for long. It doubles whenever a batch times out without any response, since the brokers may
	// just be slow.
	minSuspectTimeout, maxSuspectTimeout = 250 * time.Millisecond, 3 * time.Second
	// failuresBeforePause is how many batches of suspects must fail in a row before the Finder starts to back off (see
	// [isolation.pause]).
	failuresBeforePause = 3
)

// suspicion counts how many requests in a row contained a key and got no valid response. When the count reaches
// suspectAfter, the key becomes a suspect, which means that the key may be causing the failures.
type suspicion struct {
	lost   int       // how many requests in a row were lost
	since  time.Time // when the first of those requests was lost
	atMost int       // the maximum number of keys in the lookup's next batch; 0 means no limit
}

// countLoss records that the key was in a request with keyCount keys that got no valid response. After repeated losses, it
// limits the size of the key's next batch. Smaller batches help to find out which key makes the requests fail.
func (s *suspicion) countLoss(keyCount int, now time.Time) {
	if s.lost == 0 {
		s.since = now
	}
	s.lost++
	// One lost request is not enough to suspect a key, because every restart of a broker closes connections.
	if s.lost >= suspectAfter {
		s.atMost = (keyCount + splitFactor - 1) / splitFactor
	}
}

func (s *suspicion) suspect() bool { return s.lost >= suspectAfter }

// isolation holds the timing for retries of suspects. A suspect is a key whose requests keep failing,
// perhaps because the key itself makes a broker hang up or go silent. These retries have their own timeout,
// and a backoff after repeated failures.
type isolation struct {
	timeout  time.Duration // how long the next batch waits for a response
	failures int           // how many batches of suspects in a row got no valid response
	// lateAt and lateTook describe the last batch that was slow enough to be hedged (sent again), but did not time out.
	// lateAt is when that batch ended, and lateTook is how long it took.
	lateAt   time.Time
	lateTook time.Duration
}

// timeoutAfter returns the timeout for retrying keys whose requests keep failing (see [isolation]). The argument is how
// long a recent request took, so that slow brokers get more time.
func timeoutAfter(took time.Duration) time.Duration {
	return min(maxSuspectTimeout, minSuspectTimeout+4*took)
}

// timeoutFor returns the timeout for a batch of suspects (keys whose requests keep getting no valid response).
//
// The keys might be fine, and the brokers just slow. A short timeout would then close a working connection, and make the
// pool avoid a healthy broker. So timeoutFor checks whether a slow batch has ended since one of these keys began to fail.
// If so, it allows more time, up to maxSuspectTimeout. Batches that timed out don't count.
func (s *isolation) timeoutFor(suspects []*lookup) time.Duration {
	if slices.ContainsFunc(suspects, func(l *lookup) bool { return s.lateAt.After(l.since) }) {
		return max(s.timeout, timeoutAfter(s.lateTook))
	}
	return s.timeout
}

// pause returns how long to wait before sending the next batch of suspected keys (see [suspicion]). At first the result is
// 0, so the search for a bad key goes quickly. But several failed batches in a row suggest that the brokers are in
// trouble. The Finder then backs off.
func (s *isolation) pause() time.Duration {
	if s.failures < failuresBeforePause {
		return 0
	}
	return backoff(min(s.failures-failuresBeforePause, 2))
}

// isolate prepares batch b, whose keys are suspects: one of them may be making brokers close connections or stop
// responding. It caps the timeout of b, and makes new calls for these keys wait until b has ended. Otherwise those calls
// would put the bad key into an ordinary batch, together with good keys. The caller holds Finder.mu.
func (p *pending) isolate(b *batch) {
	b.times.deadline = b.times.began.Add(min(p.isolation.timeoutFor(b.lookups), b.times.deadline.Sub(b.times.began)))
	for _, l := range b.lookups {
		l.held = true
		// Until b ends, new calls for this key must stay out of ordinary batches. This placeholder collects those calls, and
		// is never sent. Afterward, [pending.mergeHeldCalls] moves them to a real lookup.
		p.suspects.keys[l.key] = &lookup{key: l.key, long: l.long, suspicion: l.suspicion}
	}
}

// mergeHeldCalls makes the lookup l also serve the calls that [pending.isolate] held back while l was in flight. The
// caller holds Finder.mu.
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

// stopHolding queues an ordinary lookup for the calls that [pending.isolate] held back. Those calls ask for the same key
// as l, and arrived while l was being retried as a suspect. Call stopHolding whenever l won't be retried as a suspect
// again, or those calls would never get an answer. The caller holds Finder.mu.
func (p *pending) stopHolding(l *lookup) {
	if l.held {
		l.held = false
		p.addAgain(&lookup{key: l.key, long: l.long, held: true})
	}
}

// clearSuspect stops treating the key as a suspect (a key whose requests keep getting lost). Call it when a late response
// shows that the broker can answer for the key after all. New calls for the key then get the normal timeout, and don't
// wait behind the suspects. The caller holds Finder.mu.
func (p *pending) clearSuspect(key string) {
	suspect := p.suspects.keys[key]
	if suspect == nil {
		return
	}
	p.suspects.remove(suspect)
	cleared := suspect.copyForResend("", 0) // a copy, because p.suspects may still have an obsolete entry for the original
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
		b.addBadKeyHint(b.countLostRequest(b.lookups[b.answered:], now))
	}
	b.p.isolation.adapt(b, loss, now)
}

// countLostRequest records that a request got no valid response, or is so late that its batch is being hedged. The count
// helps to find a key that keeps causing such failures. countLostRequest counts the failure against each lookup that was in
// the request, and returns those lookups.
func (b *batch) countLostRequest(unanswered []*lookup, now time.Time) []*lookup {
	// If the batch pipelined one request per key, count only the first unanswered request as lost. A broker reads requests
	// in order, so it never read the rest.
	if b.single {
		unanswered = unanswered[:min(1, len(unanswered))]
	}
	for _, l := range unanswered {
		l.countLoss(len(unanswered), now)
	}
	return unanswered
}

// addBadKeyHint adds a hint to a key's error message if the key, rather than a broker, seems to make requests fail. Call
// it after a request got no valid response, and pass the lookups of that request.
func (b *batch) addBadKeyHint(lost []*lookup) {
	l := lost[0]

	// Blame the key only if all of these hold:
	//   - It was the only key in the failed request.
	//   - It has failed before.
	//   - Other keys have been answered since this key first failed, which shows that the brokers work.
	isolated := len(lost) == 1 && l.suspect() && b.p.f.answeredAt.After(l.since)
	if isolated {
		blamed := *b.results[b.answered].Err // a copy, because the results of other keys may point to the same error
		blamed.Detail += "; this happens only for this key, and other keys work"
		b.results[b.answered].Err = &blamed
	}
}

// adapt adjusts the timeout and the backoff for retrying suspected keys (see [isolation]) after batch b has finished. A
// slow batch lengthens the timeout, and repeated failures start the backoff. The parameter loss is b's error if a bad key
// could have caused it, such as a closed connection. Otherwise it is nil.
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
