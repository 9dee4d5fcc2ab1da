package pool

import (
	"context"
	"math"
	"sync"
)

// The bootstrap addresses may all lead to one stale broker, and a command may exit before the pool has connected to any
// other. So the first lookups wait for the offsets of the advertised brokers, which are evidence and never a requirement.

// CheckOffsets waits until the advertised brokers have shown whether they have newer metadata than the connected ones, see
// [Cluster.DoubtedSince]. Call it after [Cluster.CheckBootstrap]. It returns at once if the brokers report no offsets.
func (c *Cluster) CheckOffsets(ctx context.Context) {
	c.mu.Lock()
	hasOffsets := c.frontier.highest > 0
	c.mu.Unlock()
	if hasOffsets {
		c.advertisedCheck.Load().wait(ctx)
	}
}

// checkAdvertised waits until the first dials to the advertised addresses have read an offset, or failed. It waits for a
// login only if that offset is ahead of the known one. It then has to, because the address may lead to another cluster.
func (c *Cluster) checkAdvertised(k, refresh *task, known int64) {
	discovering, cancel := context.WithTimeout(c.base, checkTimeout+c.DialTime())
	defer cancel()
	refresh.wait(discovering)
	others := c.brokersWith(func(b *broker) bool { return b.discovered && !b.bootstrap && c.discovered > 1 })

	var latest int64 // another offset may be ahead only because it was read later than the known one
	reread := sync.OnceValue(func() *task { return c.beginTask(func(*task) { latest = c.rereadOffset() }) })
	c.checkEachBroker(k, others[:min(len(others), maxBackgroundDials)], func(b *broker) {
		c.checkCluster(b.activity.untilNegotiated, b)
		if reported := b.activity.negotiatedOffset.Load(); known > 0 && reported > known {
			<-reread().running.Done()
			if reported > latest {
				c.checkCluster(c.base, b)
			}
		}
	})
}

// rereadOffset asks a connected broker for its offset again. It returns 0 if that fails.
func (c *Cluster) rereadOffset() int64 {
	lease, err := c.acquire(c.base, Want{}, math.MaxInt)
	if err != nil {
		return 0
	}
	defer lease.Release()
	offset, _ := lease.appliedOffset()
	return offset
}
