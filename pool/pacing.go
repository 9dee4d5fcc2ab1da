package pool

import (
	"context"
	"runtime"
)

// The commands ok-to-stop and is-whole send several requests to every broker at once. With hundreds of
// brokers, thousands of these requests would compete with lookups for the CPU and the pool's lock. This file
// spreads that work out over time. It never makes a request to one broker wait for another broker's
// response, and its delays don't count against a broker's health.

// maxGivingWay limits how many low-priority callers can be in [Cluster.giveWay] at once, where they let other goroutines
// run first. Further callers wait for their turn.
const maxGivingWay = 8

// giveWay pauses a low-priority caller (see [Yielding]), so that goroutines that are waiting for the CPU or the pool's
// lock go first. If none are waiting, it returns at once. These pauses nearly halved the p99 latency of lookups in a
// benchmark that ran ok-to-stop with 500 stub brokers on two cores.
func (c *Cluster) giveWay(ctx context.Context) {
	select {
	case c.givingWay <- struct{}{}:
	case <-ctx.Done():
		return
	}

	runtime.Gosched()

	// Take c.mu only to queue behind the goroutines that are already waiting for it, so that they run before this
	// low-priority caller. No data needs protection here.
	c.mu.Lock()
	defer c.mu.Unlock()
	<-c.givingWay
}

// mayPace reports whether the pool may delay opening a new connection for this caller, to keep too many dials from running
// at once. During the delay, the caller waits up to lateAfter for an existing connection to become free. Only low-priority
// callers can be delayed (see [Yielding]).
func (c *Cluster) mayPace(want *Want) bool {
	// A postponed dial must still finish within AcquireTimeout. So don't postpone if dials are slow or the timeout is short.
	return want.yields && c.DialTime() < hedgeAfter && c.cfg.AcquireTimeout >= 2*lateAfter
}

// defersDial reports whether to postpone dialing b for the waiter w, because many dials are already in
// progress. Meanwhile, w waits for one of b's existing connections. Only low-priority waiters are affected
// (see mayPace). The caller holds c.mu.
func (c *Cluster) defersDial(w *waiter, b *broker) bool {
	// Leave slow dials out of the count. Otherwise hanging dials to dead brokers would delay connections to healthy ones.
	return w.paced && b.open() > 0 && c.dialing-c.slowDials >= maxBackgroundDials
}
