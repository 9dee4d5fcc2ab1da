package pool

import (
	"cmp"
	"container/list"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/jackc/puddle/v2"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file has the queue of callers that wait for a connection: in which order they are served, and when the pool dials.

// A waiter is a caller that is waiting in the queue for a connection. The granted channel is buffered, so sending the
// result to a waiter never blocks.
type waiter struct {
	want    Want
	broker  *broker // the broker at want.Addr, or nil
	granted chan grant
	place   *list.Element
	served  bool // the caller has received a connection; guarded by Cluster.mu
	paced   bool // the pool may put off dialing for this caller, see [Cluster.defersDial]; guarded by Cluster.mu
}

// node returns the id of the only broker that the caller accepts, or NoNode. The id at an address may change meanwhile.
func (w *waiter) node() int32 {
	switch {
	case w.want.Node != nil:
		return *w.want.Node
	case w.broker != nil:
		return w.broker.node.Load()
	default:
		return kafkawire.NoNode
	}
}

// needsOtherBroker reports whether w is waiting for one specific broker other than node. It returns false if node is
// NoNode, which stands for all brokers.
func (w *waiter) needsOtherBroker(node int32) bool {
	wanted := w.node()
	return node != kafkawire.NoNode && wanted != kafkawire.NoNode && wanted != node
}

// A grant is the result of asking for a connection: either the connection or an error.
type grant struct {
	b    *broker
	res  *puddle.Resource[*conn]
	when instant // when the connection was granted
	err  error
}

// take gives the caller an idle connection, or else a place in the queue (a [waiter]). It fails if the queue is full or
// the pool is closed. Set isRetry if the caller's last connection was unusable. Such a caller may join even a full queue,
// and goes ahead of the other callers of its priority.
func (c *Cluster) take(want Want, maxWaiters int, isRetry bool) (grant, *waiter) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return grant{err: errClosed()}, nil
	}

	// Taking an idle connection doesn't jump the queue. The pool has already offered each idle connection to the queued
	// callers. None of them could use it, for example because they need other brokers.
	if c.idle > 0 {
		now := c.clock.now()
		if b := c.nextIdle(&want, now); b != nil {
			return c.takeFrom(b, &want, now), nil
		}
	}

	firstYielding, waiting := c.yieldingWaiters()
	if want.yields { // low-priority callers send several requests per broker, so their limit grows with the cluster
		const brokersPerQueue = 100
		waiting /= 1 + len(c.brokers)/brokersPerQueue
	} else {
		waiting = c.waiters.Len() - waiting
	}
	// A caller that is retrying after an unusable connection may join even a full queue.
	if !isRetry && waiting >= maxWaiters {
		c.count.exhausted.Add(1)
		return grant{err: c.exhausted(ErrTooManyWait)}, nil
	}

	w := &waiter{want: want, broker: c.byAddr[strings.ToLower(want.Addr)], granted: make(chan grant, 1), paced: c.mayPace(&want)}
	// Ordinary callers queue ahead of low-priority ones (see [Yielding]). Within each group, a caller that is
	// retrying goes first.
	switch {
	case isRetry && !want.yields:
		w.place = c.waiters.PushFront(w)
	case firstYielding != nil && (isRetry || !want.yields):
		w.place = c.waiters.InsertBefore(w, firstYielding)
	default:
		w.place = c.waiters.PushBack(w)
	}

	c.count.waited.Add(1)
	c.serveQueueAt(w.node())
	return grant{}, w
}

// wait blocks until the waiter gets a connection or an error. A connection that arrives just as the wait times out is
// still accepted.
func (c *Cluster) wait(ctx context.Context, w *waiter, until time.Time) grant {
	timeout := time.NewTimer(time.Until(until))
	defer timeout.Stop()

	// If the caller is still waiting after lateAfter, try again to find a connection for it.
	reconsider := time.AfterFunc(lateAfter+time.Millisecond, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		w.paced = false

		// Check whether another broker can serve the caller now. The caller may be waiting for a preferred
		// broker that has hung, and whose connections are therefore all busy. The pool stops preferring a broker
		// that has not responded for lateAfter.
		c.serveQueueAt(w.node())

		// As a last resort, try to free a connection by aborting a low-priority request.
		c.preemptFor(w)
		c.unblockLanesFor(w)
	})
	defer reconsider.Stop()

	for {
		select {
		case g := <-w.granted:
			return g
		case <-ctx.Done():
		case <-timeout.C:
		}
		if g, ends := c.giveUp(ctx, w); ends {
			return g
		}
		timeout.Reset(c.cfg.AcquireTimeout)
	}
}

// giveUp decides what happens to the waiter w when its timer fires or ctx ends. Normally the wait is over, and giveUp
// returns w's result and true. It returns false if w should keep waiting.
func (c *Cluster) giveUp(ctx context.Context, w *waiter) (g grant, ends bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case g := <-w.granted:
		return g, true
	default:
	}
	err, isAtLimit := ctx.Err(), c.waitsForYieldingLimit(&w.want)

	// Low-priority callers share a limited number of connections per broker (see [Yielding]). If isAtLimit is true, this
	// caller is waiting for its turn within that limit. It keeps waiting until its context ends, even past AcquireTimeout.
	if err == nil && isAtLimit {
		return grant{}, false
	}
	if err == nil { // [Cluster.wait] calls preemptFor only after lateAfter, and AcquireTimeout may be shorter
		c.preemptFor(w)
	}
	c.waiters.Remove(w.place)
	isOverloaded := isAtLimit && c.dialing == 0 // if dials are still running, blame a slow link, not overload
	if err == nil || isOverloaded && errors.Is(err, context.DeadlineExceeded) {
		return grant{err: c.waitTimedOut(&w.want)}, true
	}
	return grant{err: canceledWait(c.addDNSCause(err, &w.want))}, true
}

// takeFrom takes one of b's idle connections. There must be at least one. The caller holds c.mu.
func (c *Cluster) takeFrom(b *broker, want *Want, now instant) grant {
	res, err := b.pool.Acquire(context.Background())
	if err != nil {
		return grant{err: errClosed()} // puddle fails here only if it is closed
	}
	b.idle--
	c.idle--
	b.inUse++
	if want.yields {
		b.yielding = append(b.yielding, res.Value())
	}
	return grant{b: b, res: res, when: now}
}

// takeAll takes all idle connections of b, least recently used first. puddle is a stack, so if they go back in that
// order, the unused connections can expire. The caller holds c.mu.
func (c *Cluster) takeAll(b *broker) []*puddle.Resource[*conn] {
	if b.idle == 0 {
		return nil
	}
	all := b.pool.AcquireAllIdle()
	slices.SortFunc(all, func(a, b *puddle.Resource[*conn]) int { return cmp.Compare(a.Value().idleSince, b.Value().idleSince) })
	c.idle -= b.idle
	b.idle = 0
	b.inUse += len(all)
	return all
}

// serveQueue hands out idle connections, begins the dials that waiters need, and fails the waiters that no broker can
// serve. Call it after each change to brokers or connections. The caller holds c.mu.
func (c *Cluster) serveQueue() { c.serveQueueAt(kafkawire.NoNode) }

// serveQueueAt is like serveQueue, for a change that concerns only the broker with the given id. To save time, it skips
// the callers that are waiting for other brokers. In a large cluster, the ok-to-stop command queues thousands of such
// callers. Given NoNode, serveQueueAt skips nobody.
func (c *Cluster) serveQueueAt(node int32) {
	if c.closed || c.waiters.Len() == 0 {
		return
	}
	c.handOut(node)
	c.dialForWaiters(node)
	c.failUnservable(node)
}

// handOut gives each idle connection to the first waiter that can use it. If node is a broker's id, handOut skips the
// waiters that need a different broker. Pass NoNode to consider all waiters.
func (c *Cluster) handOut(node int32) {
	now := c.clock.now()
	for e := c.waiters.Front(); e != nil && c.idle > 0; {
		w, next := e.Value.(*waiter), e.Next()
		e = next
		if w.needsOtherBroker(node) {
			continue
		}
		if b := c.nextIdle(&w.want, now); b != nil {
			c.waiters.Remove(w.place)
			w.served = true
			w.granted <- c.takeFrom(b, &w.want, now)
		}
	}
}

// dialForWaiters starts dials for the callers in the queue, aiming for one connection per caller.
func (c *Cluster) dialForWaiters(node int32) {
	now := c.clock.now()

	// Work out how many new connections the waiters need. Subtract the connections that will soon be ready: those being
	// dialed, or in upkeep. Slow dials (see hedgeAfter) are not subtracted, because a new dial to another broker may
	// finish sooner.
	missing := c.dialForSpecificBrokers(node, now) - (c.dialing - c.slowDials) - c.returningSoon(now)
	noneFrom := kafkawire.Version(math.MaxInt16) // the lowest FindCoordinator version for which nextDial found no broker
	for e := c.waiters.Front(); e != nil && missing > 0; e = e.Next() {
		want := &e.Value.(*waiter).want
		if want.oneBroker() || want.FindCoordinator >= noneFrom {
			continue
		}
		b := c.nextDial(want, now)
		if b == nil {
			noneFrom = want.FindCoordinator
			continue
		}
		c.dial(b)
		missing--
	}
}

// dialForSpecificBrokers starts dials for the waiters that each need a particular broker. It returns the number of waiters
// that accept any broker, for [Cluster.dialForWaiters]. The parameter node is a filter: waiters that ask for another
// broker id are skipped. With NoNode, no waiter is skipped.
func (c *Cluster) dialForSpecificBrokers(node int32, now instant) (others int) {
	for e := c.waiters.Front(); e != nil; e = e.Next() {
		w := e.Value.(*waiter)
		if w.needsOtherBroker(node) {
			continue
		}
		want := &w.want
		if !want.oneBroker() {
			others++
			continue
		}

		b := c.nextDial(want, now)
		needsDial := b != nil && b.dialing == b.slowDials && !c.isAtYieldingLimit(want, b)
		if needsDial && !c.defersDial(w, b) {
			c.dial(b)
		}
	}
	return others
}

// failUnservable returns an error to each queued caller that no broker can serve, so that the caller doesn't wait until
// its deadline. For example, the caller may need a broker that is down. It checks the callers that could have used the
// given node, or all callers if node is NoNode.
func (c *Cluster) failUnservable(node int32) {
	now := c.clock.now()
	for e := c.waiters.Front(); e != nil; {
		w, next := e.Value.(*waiter), e.Next()
		if !w.needsOtherBroker(node) && !c.canBeServed(&w.want, now) {
			c.waiters.Remove(e)
			w.granted <- grant{err: c.noBrokerError(&w.want)}
		}
		e = next
	}
}
