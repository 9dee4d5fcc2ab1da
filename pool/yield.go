package pool

import (
	"container/list"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// This file has the rules for yielding callers. These are callers with low priority, such as the ok-to-stop and explain
// commands. They must not delay coordinator lookups.

// An Admit function decides whether a lease may read a response larger than 64 KiB into resp. Admit may block until ctx
// ends. To refuse, it returns an error, and the exchange then fails with an error of kind [Exhausted] that wraps Admit's
// error. To allow the read, it returns a callback. The lease calls that callback as soon as the response's raw bytes are
// no longer needed, even if reading them failed.
type Admit func(ctx context.Context, resp kafkawire.Response, bytes int) (decoded func(), err error)

// Yielding returns a context for low-priority requests, which must not delay coordinator lookups. The [Admit] function, if
// not nil, limits the memory of their responses. These rules apply to callers with such a context:
//
//   - Connections: low-priority callers together may hold three quarters of MaxConnectionsPerBroker at each broker.
//     This share is never less than one connection. Further callers wait for their turn until their contexts end.
//   - Queue order: low-priority callers wait behind all ordinary callers.
//   - Queue length: low-priority callers have their own limit. It is MaxWaiters for up to 99 brokers, twice that for
//     100 to 199, and so on.
//   - Preemption: the pool may abort a low-priority request to free a connection for an ordinary caller. This happens
//     only if low-priority callers or the pool itself hold all of the broker's connections. The ordinary caller first
//     waits half a second. If AcquireTimeout is shorter, the pool aborts the request when that caller times out, so only
//     later callers benefit. The aborted request fails with an error of kind [Exhausted].
func Yielding(ctx context.Context, admit Admit) context.Context {
	if admit == nil {
		admit = func(context.Context, kafkawire.Response, int) (func(), error) { return func() {}, nil }
	}
	return kafkaconn.WithAdmit(ctx, kafkaconn.Admit(admit))
}

func isYielding(ctx context.Context) bool { return kafkaconn.AdmitOf(ctx) != nil }

// isAtYieldingLimit reports whether want has low priority (see [Yielding]) and may not take another connection to b.
// That is the case when low-priority requests together have reached their connection limit at b. The caller holds c.mu.
func (c *Cluster) isAtYieldingLimit(want *Want, b *broker) bool {
	return want.yields && len(b.yielding) >= c.yieldingLimit()
}

// yieldingLimit returns how many connections to one broker all low-priority callers (see [Yielding]) together may hold.
func (c *Cluster) yieldingLimit() int { return max(1, c.cfg.MaxConnectionsPerBroker*3/4) }

// prepareFor is how long a call to [Cluster.Prepare] stays in effect.
const prepareFor = 5 * time.Second

// Prepare starts opening extra connections to each broker that is connected and healthy. Call it shortly before sending
// many requests to all brokers, because on a slow link, connecting takes longer than the requests themselves. For each
// broker, the pool stops dialing once it has as many connections as low-priority callers may hold (see [Yielding]).
func (c *Cluster) Prepare() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.prepareUntil = c.clock.now().Add(prepareFor)
	c.wake()
}

// needsPreparedDial reports whether to open another connection to b because of a recent call to [Cluster.Prepare]. The
// caller holds c.mu.
func (c *Cluster) needsPreparedDial(b *broker, now instant) bool {
	works := b.open() > 0 && !b.health.unhealthy(now)
	return now < c.prepareUntil && works && b.open()+b.dialing < c.yieldingLimit() && c.mayDial(b, now)
}

// waitsForYieldingLimit reports whether a queued caller may be waiting because of [Cluster.yieldingLimit]. That is so if
// want has low priority (see [Yielding]) and accepts a broker that has reached the limit. The caller holds c.mu.
func (c *Cluster) waitsForYieldingLimit(want *Want) bool {
	return slices.ContainsFunc(c.candidates(want), func(b *broker) bool { return want.accepts(b) && c.isAtYieldingLimit(want, b) })
}

// removeYieldingConn stops counting cn toward the connection limit of low-priority callers. The caller holds
// [Cluster.mu].
func (b *broker) removeYieldingConn(cn *conn) {
	if n := slices.Index(b.yielding, cn); n >= 0 {
		b.yielding = slices.Delete(b.yielding, n, n+1)
	}
}

// yieldingWaiters returns the first low-priority waiter in the queue, and the number of such waiters. They are always at
// the end of the queue. The caller holds c.mu.
func (c *Cluster) yieldingWaiters() (first *list.Element, count int) {
	for e := c.waiters.Back(); e != nil && e.Value.(*waiter).want.yields; e = e.Prev() {
		first, count = e, count+1
	}
	return first, count
}

var errPreempted = kafkaconn.Advise(errors.New("the connection was taken over for lookups, which have priority"), "raise pool.max-connections-per-broker")

// preemptFor tries to free a connection for w by aborting the request of a low-priority caller (see [Yielding]). It does
// so only at a broker whose connections are all held by low-priority callers or by the pool itself. The caller holds c.mu.
func (c *Cluster) preemptFor(w *waiter) {
	if !w.want.mayPreempt || w.want.yields || w.served {
		return
	}
	for _, b := range c.brokers {
		if len(b.yielding) > 0 && b.inUse == c.cfg.MaxConnectionsPerBroker && w.want.accepts(b) && !c.servesLookups(b) {
			b.yielding[len(b.yielding)-1].Abort(Exhausted, errPreempted)
			return
		}
	}
}

// servesLookups reports whether any connection to b is in use for work of normal priority, such as a coordinator lookup.
// The caller holds c.mu.
func (c *Cluster) servesLookups(b *broker) bool {
	for cn := range c.open {
		isInUse := cn.Addr() == b.addr && cn.lent.Load() && !cn.isSetAside
		if isInUse && !slices.Contains(b.yielding, cn) {
			return true
		}
	}
	return false
}
