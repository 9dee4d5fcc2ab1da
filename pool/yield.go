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

// This file has the rules for callers that yield to lookups.

// Admit decides whether a lease reads a response above 64 KiB into resp. It may wait until ctx ends. The lease calls
// decoded when it no longer needs the bytes, also after an error. If Admit returns an error, the exchange wraps it in
// one of kind [Exhausted].
type Admit func(ctx context.Context, resp kafkawire.Response, bytes int) (decoded func(), err error)

// Yielding returns a context for requests that must not delay lookups. If admit is not nil, it limits their memory.
//
//   - Such callers together get three quarters of MaxConnectionsPerBroker, and at least one. If they have these
//     connections, the next one waits until its context ends.
//   - They wait behind all other callers, and MaxWaiters counts them separately. Each 100 brokers add that many places.
//   - If another caller has waited for half a second, and a broker has no connection left for it, the pool takes a
//     connection from a yielding caller. That caller gets an error of kind [Exhausted].
func Yielding(ctx context.Context, admit Admit) context.Context {
	if admit == nil {
		admit = func(context.Context, kafkawire.Response, int) (func(), error) { return func() {}, nil }
	}
	return kafkaconn.WithAdmit(ctx, kafkaconn.Admit(admit))
}

func isYielding(ctx context.Context) bool { return kafkaconn.AdmitOf(ctx) != nil }

// lacksShare reports whether the caller yields, and such callers have their share of b. c.mu is held.
func (c *Cluster) lacksShare(want *Want, b *broker) bool {
	return want.yields && len(b.yielding) >= c.share()
}

// share returns the number of connections to one broker that yielding callers get together.
func (c *Cluster) share() int { return max(1, c.cfg.MaxConnectionsPerBroker*3/4) }

// prepareFor is how long [Cluster.Prepare] counts.
const prepareFor = 5 * time.Second

// Prepare begins to open the connections that yielding callers may use together, to each broker that responds. Call it
// some time before many requests to all brokers. On a slow link, a new connection takes longer than they do.
func (c *Cluster) Prepare() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.prepareUntil = c.clock.now() + int64(prepareFor)
	c.wake()
}

// lacksSpare reports whether to dial b because of [Cluster.Prepare]. c.mu is held.
func (c *Cluster) lacksSpare(b *broker, now int64) bool {
	works := b.open() > 0 && !b.health.unhealthy(now)
	return now < c.prepareUntil && works && b.open()+b.dialing < c.share() && c.mayDial(b, now)
}

// waitsForShare reports whether lacksShare is true for a broker that the caller accepts. c.mu is held.
func (c *Cluster) waitsForShare(want *Want) bool {
	return slices.ContainsFunc(c.candidates(want), func(b *broker) bool { return want.accepts(b) && c.lacksShare(want, b) })
}

// endLoan notes that no caller has the connection. c.mu is held.
func (b *broker) endLoan(cn *conn) {
	if n := slices.Index(b.yielding, cn); n >= 0 {
		b.yielding = slices.Delete(b.yielding, n, n+1)
	}
}

// yieldingWaiters returns the first of the waiters that yield, and their number. They are at the end of the queue.
// c.mu is held.
func (c *Cluster) yieldingWaiters() (first *list.Element, count int) {
	for e := c.waiters.Back(); e != nil && e.Value.(*waiter).want.yields; e = e.Prev() {
		first, count = e, count+1
	}
	return first, count
}

var errRecalled = kafkaconn.Advise(errors.New("the connection was taken over for lookups, which have priority"), "raise pool.max-connections-per-broker")

// recallFor takes one connection from a yielding caller, if such callers and the pool's own requests have all
// connections of a broker. c.mu is held.
func (c *Cluster) recallFor(w *waiter) {
	if !w.want.recalls || w.want.yields || w.served {
		return
	}
	for _, b := range c.brokers {
		if len(b.yielding) > 0 && b.inUse == c.cfg.MaxConnectionsPerBroker && w.want.accepts(b) && !c.servesLookups(b) {
			b.yielding[len(b.yielding)-1].Abort(Exhausted, errRecalled)
			return
		}
	}
}

// servesLookups reports whether a caller that does not yield has a connection to b. c.mu is held.
func (c *Cluster) servesLookups(b *broker) bool {
	for cn := range c.open {
		if cn.Addr() == b.addr && cn.lent.Load() && !slices.Contains(b.yielding, cn) {
			return true
		}
	}
	return false
}
