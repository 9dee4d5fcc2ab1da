package pool

import (
	"time"

	"github.com/jackc/puddle/v2"
)

// When the pool replaces a silent connection (see alive.go), a firewall may have dropped the broker's other connections
// too, and a request on one of them would occupy its lane forever. But a busy network thread in the broker looks the same,
// and closing the connection of a request pauses its lane. So the pool only suspects such a request, and waits for it.

const (
	// requestLostAfter is how long a suspected request may go unanswered in all, before the pool closes its connection. A large
	// request gets extra time (see expectedWork). It doesn't depend on RequestTimeout, which may be very short or very long.
	requestLostAfter = 10 * time.Second
	// longestStall is how long the pool allows for a busy network thread, even if the request is old already.
	longestStall = 2 * time.Second
)

// A suspicion is what a lane knows about a request that may have been lost. [lane.mu] guards it.
type suspicion struct {
	since   time.Time
	closing *time.Timer // closes the request's connection
}

// suspectRequests suspects the requests that are running in b's lanes. The caller holds c.mu.
func (c *Cluster) suspectRequests(b *broker) {
	suspect := func(ln *lane) {
		if res := ln.suspect(b); res != nil {
			c.setAside(b, res)
		}
	}
	suspect(c.zooKeeper)
	for _, ln := range b.lanes {
		suspect(ln)
	}

	time.AfterFunc(longestStall, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		for e := c.waiters.Front(); e != nil; e = e.Next() {
			c.unblockLanesFor(e.Value.(*waiter))
		}
	})
}

// setAside takes the connection of a suspected request out of b's limits, so that other callers don't have to wait for it.
// The pool closes the connection when it comes back. The caller holds c.mu.
func (c *Cluster) setAside(b *broker, res *puddle.Resource[*conn]) {
	cn := res.Value()
	if _, isInUse := c.open[cn]; !isInUse || cn.isSetAside {
		return
	}
	cn.isSetAside = true
	c.work.Add(1) // [Cluster.Close] waits for the lease, until [Cluster.discard] ends this work
	b.freeSlot(res)
}

// suspect sets a time limit for the request in the lane, if that went to b and has none yet. It returns the request's
// connection in that case, and otherwise nil. The caller holds [Cluster.mu].
func (ln *lane) suspect(b *broker) *puddle.Resource[*conn] {
	ln.mu.Lock()
	defer ln.mu.Unlock()
	if ln.broker != b || ln.sent.IsZero() || ln.suspicion != nil {
		return nil
	}

	s := &suspicion{since: time.Now()}
	cn := ln.res.Value().Conn
	left := max(longestStall, time.Until(ln.sent.Add(requestLostAfter+ln.work)))
	s.closing = time.AfterFunc(left, func() {
		ln.mu.Lock()
		defer ln.mu.Unlock()
		if ln.suspicion == s {
			cn.Abort(Closed, errReplaced)
			cn.Close()
		}
	})
	ln.suspicion = s
	return ln.res
}

// unblockLanesFor makes room for w if it waits for the limit on low-priority callers. Callers keep their connections while
// they wait in a lane, so those behind a suspected request could use up that limit. The caller holds c.mu.
func (c *Cluster) unblockLanesFor(w *waiter) {
	if w.served || !w.want.yields {
		return
	}
	for _, b := range c.candidates(&w.want) {
		if w.want.accepts(b) && c.isAtYieldingLimit(&w.want, b) {
			for _, ln := range b.lanes {
				ln.failWaitersIfLost(b)
			}
		}
	}
}

// failWaitersIfLost marks a suspected request as overdue, unless a short stall could still explain it.
func (ln *lane) failWaitersIfLost(b *broker) {
	ln.mu.Lock()
	defer ln.mu.Unlock()
	if ln.suspicion != nil && time.Since(ln.suspicion.since) >= longestStall {
		ln.markOverdue(b)
	}
}
