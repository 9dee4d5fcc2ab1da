package pool

import (
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// This file decides when the pool avoids a broker, and for how long. An avoided broker is used only if no other broker
// has an open connection. "No dial" only stops new connections: the open connections stay in use.
//
//	what happened                             what follows                 until
//	----------------------------------------  ---------------------------  ------------------------------------
//	a dial failed                             no dial                      after 0.1 s, 0.2 s, ... 1 s
//	  in the TLS handshake                    no dial                      after 1 s, 2 s, 4 s, 5 s
//	  in the SASL authentication, unless it   no dial                      after 1 s, 2 s, ... 30 s
//	    is a [LoginOutageError]
//	  and no other connection is open         avoided                      a dial succeeds
//	it closed a connection instead of         not avoided: the pool        the next dial decides
//	  responding                                closes its idle ones, too
//	  and has never responded to more         avoided                      it responds to such a request
//	  than ApiVersions
//	a request timed out, or its response      avoided                      it responds to any request (the
//	  was invalid                                                          pool pings it every second)
//	a response has been due for 0.5 s         avoided                      it responds
//	two or more lookups failed in a row       avoided                      after 1 s, 2 s, ... 30 s
//	  by closed connections, and it has       also no dial                 after 0.1 s, 0.2 s, ... 1 s
//	  never returned a coordinator
//	its quota throttles us (KIP-219)          avoided, but still reported  the end of the throttle time
//	                                            as reachable; the
//	                                            connection is not lent
//	another broker resolved keys that it      avoided, but still reported  after 5 s
//	  could not resolve ([Cluster.Shun])        as reachable
//
// A connection that closes on an API that lookups don't need is not a failed lookup, because a proxy may block that API.
//
// A series of times is the backoff for consecutive failures, with up to 20% jitter. If the request timeout is below 1
// s, half of that timeout replaces the 0.5 s in the table.

// The backoffs in the table above.
var (
	dialBackoff   = backoff{100 * time.Millisecond, time.Second}
	tlsBackoff    = backoff{time.Second, 5 * time.Second}  // TLS errors last until someone fixes the configuration
	saslBackoff   = backoff{time.Second, 30 * time.Second} // many wrong passwords can lock an account
	lookupBackoff = backoff{time.Second, 30 * time.Second}
)

const (
	lateAfter = 500 * time.Millisecond
	shunFor   = 5 * time.Second
	// shunUnlessResolved is how long a broker is exempt from Shun after it has returned a coordinator. Such a broker
	// works, so the keys that it could not resolve probably just needed more time.
	shunUnlessResolved = time.Second
)

// health decides whether the pool avoids a broker. Times are those of the cluster's clock; 0 is never.
// The owner of a health guards it with a lock, except for its atomic fields.
type health struct {
	activity  *activity
	lateAfter time.Duration

	connected   bool // the last dial succeeded, and no connection was lost since
	accepted    bool // the broker has responded to more than ApiVersions, or authenticated us
	failedDials int  // consecutive failed dials
	noDialUntil int64

	failedAt       int64        // when a request last got no valid response
	failedLookups  atomic.Int32 // consecutive failed lookups
	lookupFailedAt int64        // when failedLookups was last raised
	unhealthyUntil int64        // when the backoff after failed lookups ends
	resolvedAt     atomic.Int64 // when the broker last returned a coordinator
	shunnedUntil   int64
}

func newHealth(a *activity, requestTimeout time.Duration) health {
	return health{activity: a, lateAfter: min(lateAfter, requestTimeout/2)}
}

// avoid reports whether the pool prefers other brokers.
func (h *health) avoid(now int64) bool {
	return h.unhealthy(now) || now < h.shunnedUntil || now < h.activity.throttledUntil.Load()
}

// unhealthy reports whether the broker has failed, or is silent, and has not recovered.
func (h *health) unhealthy(now int64) bool {
	cannotConnect := !h.connected && h.failedDials > 0
	lastRequestFailed := h.failedAt != 0 && h.activity.respondedAt.Load() <= h.failedAt
	isInBackoff := now < h.unhealthyUntil
	isSilent := h.activity.silentFor(now) > h.lateAfter

	return cannotConnect || lastRequestFailed || isInBackoff || isSilent
}

// mayDial reports whether a dial may begin.
func (h *health) mayDial(now int64) bool { return now >= h.noDialUntil }

// dialSucceeded notes a new connection. The argument accepted says whether the broker has responded on it to more than
// ApiVersions. ApiVersions alone proves little: a listener that requires SASL answers it, and then closes the connection.
func (h *health) dialSucceeded(accepted bool) {
	h.accepted = h.accepted || accepted
	if h.accepted || h.failedDials == 0 {
		h.recover()
	}
}

// accept notes that the broker has responded to more than ApiVersions.
func (h *health) accept() {
	if !h.accepted {
		h.accepted = true
		h.recover()
	}
}

func (h *health) recover() { h.connected, h.failedDials, h.noDialUntil = true, 0, 0 }

// dialFailed notes a failed dial. The argument open says whether the broker has open connections: then it still
// works, and only refuses more connections.
func (h *health) dialFailed(kind ErrorKind, open bool, now int64) {
	h.failedDials++
	pause := dialBackoff
	switch kind {
	case TLSFailed:
		pause = tlsBackoff
	case SASLFailed:
		pause = saslBackoff
	default: // the broker may respond at any moment
	}
	h.noDialUntil = now + int64(pause.after(h.failedDials))
	h.connected = h.connected && open
}

// connectionLost notes that the broker's connections were closed. The next dial decides whether the broker is healthy.
func (h *health) connectionLost() { h.connected = false }

// rejected notes that the broker closed a connection instead of responding. If it has never responded to
// more than ApiVersions, that counts as a failed dial, and the result is true.
func (h *health) rejected() bool {
	if !h.accepted {
		h.failedDials++
	}
	return !h.accepted
}

// requestFailed notes a request that timed out, or whose response was invalid.
func (h *health) requestFailed(now int64) { h.failedAt = now }

// lookupFailed notes that a caller's exchange failed. The argument began is when its wait started, and the argument
// closed says whether the broker closed the connection. Exchanges that were in flight together fail together, so they
// count as one failure.
func (h *health) lookupFailed(began int64, closed bool, now int64) {
	if h.lookupFailedAt != 0 && began <= h.lookupFailedAt {
		return
	}
	h.lookupFailedAt = now
	again := int(h.failedLookups.Add(1)) - 1
	if again == 0 {
		return
	}
	h.unhealthyUntil = now + int64(lookupBackoff.after(again))
	if closed && h.resolvedAt.Load() == 0 && h.mayDial(now) {
		h.noDialUntil = now + int64(dialBackoff.after(again)) // otherwise each lookup would cost a dial
	}
}

// lookupSucceeded resets the count of consecutive failed lookups. It needs no lock.
func (h *health) lookupSucceeded() {
	if h.failedLookups.Load() != 0 { // most often it is 0, and a store would be slower
		h.failedLookups.Store(0)
	}
}

// resolved notes that the broker returned a coordinator. It needs no lock.
func (h *health) resolved(now int64) { h.resolvedAt.Store(now) }

// shun notes that another broker resolved keys that this one could not resolve.
func (h *health) shun(now int64) {
	if at := h.resolvedAt.Load(); at == 0 || now-at > int64(shunUnlessResolved) {
		h.shunnedUntil = now + int64(shunFor)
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

// jittered changes d by up to a fifth, so that instances do not act together.
func jittered(d time.Duration) time.Duration {
	return time.Duration(float64(d) * (0.8 + 0.4*rand.Float64()))
}
