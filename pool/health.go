package pool

import (
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// This file decides how the pool treats a broker that has a problem. The pool can react in two ways. "Avoided" means that
// it uses the broker only as a last resort. "No dial" means that it adds no connections, but keeps using the open ones.
// Checks such as [Cluster.CheckCertificates] may still dial. The table below gives the reaction to each problem, and its
// duration. A row that starts with "-" is a special case of the last row without a "-". An indented line continues a row.
//
//	what happened                             what follows                 until
//	----------------------------------------  ---------------------------  ------------------------------------
//	a dial failed                             no dial                      after 0.1 s, 0.2 s, ... 1 s
//	- with the kind [TLSFailed]               no dial                      after 1 s, 2 s, 4 s, 5 s
//	- with the kind [SASLFailed], unless it   no dial                      after 1 s, 2 s, ... 30 s
//	  is a [LoginOutageError] or
//	  [ErrLoginPaused]
//	- at Amazon MSK's limit on logins         no dial                      after 1.25 s
//	- and no other connection is open         avoided                      a dial succeeds, and the broker has
//	                                                                         worked (see [Contact.Worked])
//	it closed a connection instead of         not avoided: the pool        the next dial decides
//	  responding                                closes idle connections too
//	- and has never responded to more         avoided                      it responds to more than ApiVersions
//	  than ApiVersions
//	a request timed out, or its response      avoided                      it responds to any request (the
//	  was invalid                                                          pool pings it every second)
//	a response has been due for 0.5 s         avoided                      it responds
//	two or more lookups failed in a row       avoided                      after 1 s, 2 s, ... 30 s
//	- by closed connections, and it has       also no dial                 after 0.1 s, 0.2 s, ... 1 s
//	  never returned a coordinator
//	its quota throttles us (KIP-219)          avoided, but still reported  the end of the throttle time
//	                                            as reachable; the
//	                                            connection is not lent
//	another broker resolved keys that it      avoided, but still reported  after 5 s
//	  could not resolve ([Cluster.Shun])        as reachable
//
// The table's row about failed lookups covers all requests from the pool's callers, not only FindCoordinator. But three
// kinds of failure don't count as failed lookups, because they say little about the broker's health:
//   - A failure that we caused, for example because a caller gave up early (see [Cluster.exchangeFailed]).
//   - A closed connection, if the cause may be a proxy that forbids the API (see mayBeBlocked).
//   - A timeout or an invalid response, if the request can be slow even on healthy brokers (see kinds.go).
//
// In the table above, a series such as "1 s, 2 s, ... 30 s" is a backoff. The wait doubles with each consecutive failure,
// up to the last value, and has up to 20% jitter.

// These are the backoffs from the table above.
var (
	dialBackoff   = backoff{100 * time.Millisecond, time.Second}
	tlsBackoff    = backoff{time.Second, 5 * time.Second}  // TLS errors last until someone fixes the configuration
	saslBackoff   = backoff{time.Second, 30 * time.Second} // many wrong passwords can lock an account
	lookupBackoff = backoff{time.Second, 30 * time.Second}
)

const (
	// lateAfter is how long a broker may keep requests waiting, without any response, before the pool avoids it. The pool
	// uses lateAfter or half of the request timeout, whichever is shorter.
	lateAfter = 500 * time.Millisecond
	// loginRatePause is the wait after a broker has reached Amazon MSK's limit on logins per second. Amazon advises at least
	// a second, and jitter may take off 20%.
	loginRatePause = 1250 * time.Millisecond
	// shunFor is how long [Cluster.Shun] makes the pool avoid a broker.
	shunFor = 5 * time.Second
	// shunExemptionPeriod is how long a broker is exempt from [Cluster.Shun] after it has returned a coordinator. Such a
	// broker evidently works. If other lookups fail there, their keys probably have no coordinator yet.
	shunExemptionPeriod = time.Second
)

// health decides whether the pool avoids a broker. A time of 0 means never. [Cluster.mu] guards the fields that are not
// atomic.
type health struct {
	activity  *activity
	lateAfter time.Duration

	connected   bool // the broker counts as reachable; cleared by a lost connection, or by a failed dial if none is open
	accepted    bool // the broker has responded to more than ApiVersions, or authenticated us
	failedDials int  // consecutive failed dials
	noDialUntil instant

	failedAt       instant           // when a request last got no valid response
	failedLookups  atomic.Int32      // consecutive failed lookups
	lookupFailedAt instant           // when failedLookups was last raised
	unhealthyUntil instant           // when the backoff after failed lookups ends
	resolvedAt     atomicOf[instant] // when the broker last returned a coordinator
	shunnedUntil   instant
}

func newHealth(a *activity, requestTimeout time.Duration) health {
	return health{activity: a, lateAfter: min(lateAfter, requestTimeout/2)}
}

// avoid reports whether the pool should use this broker only as a last resort.
func (h *health) avoid(now instant) bool {
	return h.unhealthy(now) || now < h.shunnedUntil || now < h.activity.throttledUntil.Load()
}

// unhealthy reports whether the broker has failed or stopped responding, and has not recovered since.
func (h *health) unhealthy(now instant) bool {
	cannotConnect := !h.connected && h.failedDials > 0
	lastRequestFailed := h.failedAt != 0 && h.activity.respondedAt.Load() <= h.failedAt
	isInBackoff := now < h.unhealthyUntil
	isSilent := h.activity.silentFor(now) > h.lateAfter

	return cannotConnect || lastRequestFailed || isInBackoff || isSilent
}

// mayDial reports whether a dial may begin.
func (h *health) mayDial(now instant) bool { return now >= h.noDialUntil }

// dialSucceeded records a new connection. wasAccepted is true if the broker has accepted our login on this connection, or
// has answered a request other than ApiVersions. ApiVersions doesn't count, because a SASL listener answers it without a
// login, and then closes the connection at the next request.
func (h *health) dialSucceeded(wasAccepted bool) {
	h.accepted = h.accepted || wasAccepted
	if h.accepted || h.failedDials == 0 {
		h.recover()
	}
}

// accept records that the broker has shown that it will serve us, for example by accepting our login (see
// [kafkaconn.Conn.Accepted]).
func (h *health) accept() {
	if !h.accepted {
		h.accepted = true
		h.recover()
	}
}

func (h *health) recover() { h.connected, h.failedDials, h.noDialUntil = true, 0, 0 }

// dialFailed records a failed dial, and starts the backoff. If the pool still has connections to the broker
// (hasConnections), we assume that the broker works, and is only refusing additional connections.
func (h *health) dialFailed(kind ErrorKind, hasConnections bool, now instant) {
	h.failedDials++
	pause := dialBackoff
	switch kind {
	case TLSFailed:
		pause = tlsBackoff
	case SASLFailed:
		pause = saslBackoff
	default: // keep the short backoff, because the broker may be back at any moment
	}
	h.noDialUntil = now.Add(pause.after(h.failedDials))
	h.connected = h.connected && hasConnections
}

// connectionLost notes that the broker's connections were closed. The next dial decides whether the broker is healthy.
func (h *health) connectionLost() { h.connected = false }

// closedWithoutResponse records that the broker closed a connection instead of responding. It counts this as
// a failed dial if the broker has not yet shown that it will serve us (see [health.accept]). It reports
// whether it counted a failed dial.
func (h *health) closedWithoutResponse() bool {
	if !h.accepted {
		h.failedDials++
	}
	return !h.accepted
}

// requestFailed notes a request that timed out, or whose response was invalid.
func (h *health) requestFailed(now instant) { h.failedAt = now }

// lookupFailed records that a caller's request failed. After two or more failures in a row, the broker counts as unhealthy
// for a while. Requests that were in flight together tend to fail together, so they count as one failure. waitingSince is
// when the caller began to wait for the response, and wasClosed says whether the broker closed the connection.
func (h *health) lookupFailed(waitingSince instant, wasClosed bool, now instant) {
	if h.lookupFailedAt != 0 && waitingSince <= h.lookupFailedAt {
		return
	}
	h.lookupFailedAt = now
	repeats := int(h.failedLookups.Add(1)) - 1
	if repeats == 0 {
		return
	}
	h.unhealthyUntil = now.Add(lookupBackoff.after(repeats))
	if wasClosed && h.resolvedAt.Load() == 0 && h.mayDial(now) {
		h.noDialUntil = now.Add(dialBackoff.after(repeats)) // otherwise each lookup would cost a dial
	}
}

// lookupSucceeded resets the count of consecutive failed lookups. It needs no lock.
func (h *health) lookupSucceeded() {
	if h.failedLookups.Load() != 0 { // the count is usually 0, and a load is cheaper than a store
		h.failedLookups.Store(0)
	}
}

// resolved notes that the broker returned a coordinator. It needs no lock.
func (h *health) resolved(now instant) { h.resolvedAt.Store(now) }

// shun makes the pool avoid the broker for a while (see shunFor and [Cluster.Shun]). It does nothing if the broker has
// just returned a coordinator, because such a broker works.
func (h *health) shun(now instant) {
	if at := h.resolvedAt.Load(); at == 0 || now.Sub(at) > shunExemptionPeriod {
		h.shunnedUntil = now.Add(shunFor)
	}
}

// backoff is a pause that doubles with each failure.
type backoff struct{ first, max time.Duration }

// after returns the pause after the given number of consecutive failures, with jitter.
func (b backoff) after(failures int) time.Duration {
	pause := b.first
	for ; failures > 1 && pause < b.max; failures-- {
		pause *= 2
	}
	return jittered(min(pause, b.max))
}

// jittered changes d by a random amount of up to 20%, so that coordsvc instances don't all act at the same moment.
func jittered(d time.Duration) time.Duration { return scaled(d, 0.8+0.4*rand.Float64()) }
