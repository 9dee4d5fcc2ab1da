package pool

import (
	"context"
	"math"
	"sync/atomic"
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

	var hasReread atomic.Bool
	c.checkEachBroker(k, others[:min(len(others), maxBackgroundDials)], func(b *broker) {
		c.checkCluster(b.activity.untilNegotiated, b)
		switch reported := b.activity.negotiatedOffset.Load(); {
		case known == 0 || reported <= known:
		case !hasReread.Swap(true) && c.keepsUpWith(reported): // the known offset was only read earlier
			k.end()
		default:
			c.checkCluster(c.base, b)
		}
	})
}

// keepsUpWith asks a connected broker for its offset again, and reports whether that has grown to about the given one.
func (c *Cluster) keepsUpWith(reported int64) bool {
	lease, err := c.acquire(c.base, Want{}, math.MaxInt)
	if err != nil {
		return false
	}
	defer lease.Release()
	offset, err := lease.appliedOffset()
	return err == nil && offset > lease.conn.firstOffset() && offset+tolerance >= reported
}
