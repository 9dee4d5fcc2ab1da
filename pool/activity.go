package pool

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// activity records when a broker last responded, how fast it responds, and whether requests are waiting for it. All
// connections to the broker update these fields, without a lock.
type activity struct {
	clock             clock
	inFlight          atomic.Int32            // exchanges (batches of requests) in progress, except those expected to be slow
	waitingSince      atomicOf[instant]       // the later of two times: when inFlight rose from 0, and the last response
	respondedAt       atomicOf[instant]       // when the last response came
	servedAt          atomicOf[instant]       // when the last response came on a ready connection
	dialedAt          atomicOf[instant]       // when the first dial after respondedAt began
	connectingAt      atomicOf[instant]       // when the first dial after servedAt began; 0 once a dial has succeeded
	longestUnanswered atomicOf[time.Duration] // since respondedAt, the longest wait that ended without a response
	latency           atomicOf[time.Duration] // the average response time, see Took
	pace              atomicOf[time.Duration] // the average time between pipelined responses, see Took
	throttledUntil    atomicOf[instant]       // when the broker's quota stops throttling us
	clusterServedAt   *atomicOf[instant]      // like servedAt, but for all brokers of the cluster
	requests          *requestCounts

	negotiatedOffset atomic.Int64    // the applied offset that the latest dial has read before its login
	untilNegotiated  context.Context // ends when the first dial has got that far
	endNegotiation   func()

	// These fields measure how long dials wait for DNS, because that time must not count against the broker.
	resolving           dns.Watch
	dnsBeforeDialed     atomicOf[time.Duration] // the value of resolving.Total at dialedAt
	dnsBeforeConnecting atomicOf[time.Duration] // the value of resolving.Total at connectingAt
}

// Begin notes the start of an exchange, which sends one or more requests on a connection and reads their responses. Begin
// and the exported methods below implement [kafkaconn.Observer].
func (a *activity) Begin() {
	if a.inFlight.Load() == 0 { // set waitingSince first, or silentFor could count the idle time as silence
		a.waitingSince.Store(a.clock.now())
	}
	a.inFlight.Add(1)
}

// End notes the end of an exchange.
func (a *activity) End() {
	if silence := a.silentFor(a.clock.now()); silence > a.longestUnanswered.Load() {
		a.longestUnanswered.Store(silence)
	}
	a.inFlight.Add(-1)
}

// Responded records a response from the broker. The argument "ready" is false if the connection is still being set up. A
// response during the setup shows that the broker is running, but not that it will serve us, because it may still reject
// the password.
func (a *activity) Responded(ready bool) {
	now := a.clock.now()
	a.waitingSince.Store(now)
	a.respondedAt.Store(now)
	a.longestUnanswered.Store(0)
	if ready {
		a.servedAt.Store(now)
		a.clusterServedAt.Store(now)
	}
}

// Negotiated records the applied offset that a dial has read from ApiVersions.
func (a *activity) Negotiated(appliedOffset int64) {
	a.negotiatedOffset.Store(appliedOffset)
	a.endNegotiation()
}

// Took records the wait for a response, in the latency if it is the first of its exchange, and otherwise in the pace. A lower
// value replaces the average at once. A higher value raises it only slowly, because the request may just have been large.
func (a *activity) Took(index int, d time.Duration) {
	estimate := &a.pace
	if index == 0 {
		estimate = &a.latency
	}
	average := cmp.Or(estimate.Load(), d)
	estimate.Store(min(d, average+(d-average)/8))
}

// Throttled notes that the broker throttles us for the duration d, because of a client quota. [activity.silentFor] doesn't
// count that time as a failure to respond.
func (a *activity) Throttled(d time.Duration) { a.throttledUntil.Store(a.clock.now().Add(d)) }

// Sent adds to the number of requests sent, which is counted per API and version.
func (a *activity) Sent(key kafkawire.APIKey, v kafkawire.Version, requests int) {
	a.requests.add(key, v, requests)
}

// beginDial notes the start of a dial. The caller must call the returned function if the dial is canceled or fails on our
// side (see isLocalFailure), because such a dial says nothing about the broker.
func (a *activity) beginDial() (undo func()) {
	now := a.clock.now()
	if a.unansweredDial() == 0 {
		a.dnsBeforeDialed.Store(a.resolving.Total())
		a.dialedAt.Store(now)
	}
	if a.connectingAt.Load() <= a.servedAt.Load() {
		a.dnsBeforeConnecting.Store(a.resolving.Total())
		a.connectingAt.Store(now)
	}
	return func() {
		a.dialedAt.CompareAndSwap(now, 0)
		a.connectingAt.CompareAndSwap(now, 0)
	}
}

// unansweredDial returns the start time of the first dial since the broker's last response, or 0 if there has been no
// such dial.
func (a *activity) unansweredDial() instant {
	if at := a.dialedAt.Load(); at > a.respondedAt.Load() {
		return at
	}
	return 0
}

// silentFor returns how long the broker has kept requests waiting without responding on any connection. Requests that are
// expected to be slow (see [kafkaconn.Conn.Slow]) don't count as waiting. If the broker has throttled coordsvc, the
// silence counts only from the end of the throttling.
func (a *activity) silentFor(now instant) time.Duration {
	if a.inFlight.Load() == 0 {
		return 0
	}
	return max(0, now.Sub(max(a.waitingSince.Load(), a.throttledUntil.Load())))
}

// silence returns how long the broker has left a request or a dial unanswered. A request that has timed out or failed
// still counts, until the broker responds again.
func (a *activity) silence(now instant) time.Duration {
	return max(a.silentFor(now), a.longestUnanswered.Load(), a.unansweredFor(now))
}

// unansweredFor returns how long the pool has been dialing the broker without any response, not counting waits for DNS.
func (a *activity) unansweredFor(now instant) time.Duration {
	at := a.unansweredDial()
	if at == 0 {
		return 0
	}

	return a.withoutDNS(now.Sub(at), a.dnsBeforeDialed.Load())
}

// connectingFor returns how long the pool has been trying to connect to the broker, not counting waits for DNS. It goes
// back to 0 when a dial succeeds, or when the broker responds on an established connection.
func (a *activity) connectingFor(now instant) time.Duration {
	at := a.connectingAt.Load()
	if at <= a.servedAt.Load() {
		return 0
	}

	return a.withoutDNS(now.Sub(at), a.dnsBeforeConnecting.Load())
}

func (a *activity) withoutDNS(elapsed, dnsBefore time.Duration) time.Duration {
	waited := a.resolving.Total() - dnsBefore
	return max(0, elapsed-waited)
}
