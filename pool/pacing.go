package pool

import (
	"context"
	"runtime"
)

// A verdict sends several requests to every broker at once. With hundreds of brokers, a lookup would have to wait behind
// thousands of them for the CPU and for the pool's lock. This file spreads that work out. It never makes one broker's
// request wait for another broker's response, and a broker's silence is measured only from the moment it is asked.

// maxStarting is how many yielding callers may be in [Cluster.giveWay] at a time.
const maxStarting = 8

// giveWay lets the goroutines go first that are waiting for the CPU or the pool's lock. If there are none, it returns at
// once. During a verdict on 500 stub brokers with two cores, this nearly halves the p99 of lookups.
func (c *Cluster) giveWay(ctx context.Context) {
	select {
	case c.starting <- struct{}{}:
	case <-ctx.Done():
		return
	}

	runtime.Gosched()

	// The lock guards nothing here. Waiting for it slows a verdict down while the pool is contended.
	c.mu.Lock()
	defer c.mu.Unlock()
	<-c.starting
}

// mayPace reports whether a caller can spend lateAfter waiting for a connection in use, and still has time for a dial.
// On a slow link it can't.
func (c *Cluster) mayPace(want *Want) bool {
	return want.yields && c.DialTime() < hedgeAfter && c.cfg.AcquireTimeout >= 2*lateAfter
}

// defersDial reports whether a waiter should use an existing connection to b, because many dials are running. Dials to
// dead brokers stop counting once they are slow. The caller holds c.mu.
func (c *Cluster) defersDial(w *waiter, b *broker) bool {
	return w.paced && b.open() > 0 && c.dialing-c.slow >= maxBackgroundDials
}
