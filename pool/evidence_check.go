package pool

import (
	"context"
	"math"
)

// The bootstrap addresses may all lead to one stale broker, and a command may exit before the pool has connected to any
// other. So the first lookups wait for the offsets of the advertised brokers, which are evidence and never a requirement.

// CheckOffsets waits until the advertised brokers have shown whether they have newer metadata than the connected ones, see
// [Cluster.DoubtedSince] and [Cluster.ConfirmLag]. Call it after [Cluster.CheckBootstrap]. It returns at once if the brokers
// report no offsets.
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

	ours := newRereader(c)
	c.checkEachBroker(k, others[:min(len(others), maxBackgroundDials)], func(b *broker) {
		c.checkCluster(b.activity.untilNegotiated, b)
		reported := b.activity.negotiatedOffset.Load()
		if known > 0 && reported > known && ours.isBehind(b, reported) {
			c.checkCluster(c.base, b)
		}
	})
}

// checkBootstrapAddress checks b's cluster, and meanwhile compares its offset with the known one. Callers wait for this
// login anyway, so only a gap that is large enough to be evidence is worth a second reading.
func (c *Cluster) checkBootstrapAddress(b *broker, known int64, ours *rereader) {
	negotiating, cancel := context.WithCancel(b.activity.untilNegotiated)
	defer cancel()
	c.work.Go(func() {
		<-negotiating.Done()
		if reported := b.activity.negotiatedOffset.Load(); known > 0 && reported > known+tolerance {
			ours.isBehind(b, reported)
		}
	})
	c.checkCluster(c.base, b)
}

// A rereader asks a connected broker for its offset again, because another offset may be ahead only because it was read
// later. The comparisons with several brokers share a reading if they can.
type rereader struct {
	cluster *Cluster
	turn    chan struct{} // a semaphore that guards latest
	latest  *reading      // nil before the first reading
}

// A reading is an offset that a connected broker has reported after its dial.
type reading struct {
	addr     string
	offset   int64 // 0 if the request failed
	askedAt  instant
	hasGrown bool // the offset is higher than during the dial
}

// standsBelow reports whether the broker has applied nothing since its dial, and lacks more than a few records of offset.
func (r *reading) standsBelow(offset int64) bool {
	return r.offset > 0 && !r.hasGrown && r.offset+tolerance < offset
}

func newRereader(c *Cluster) *rereader { return &rereader{cluster: c, turn: make(chan struct{}, 1)} }

// isBehind reports whether the connected broker may still be behind the offset that a dial to b has read. If it stands far
// below that offset, isBehind also records this as evidence for [Cluster.ConfirmLag].
func (r *rereader) isBehind(b *broker, offset int64) bool {
	c := r.cluster
	cl := c.addClaim(b, offset)
	if cl == nil { // the dial is over, so the pool has judged its connection already
		return false
	}
	r.turn <- struct{}{}
	defer func() { <-r.turn }()

	// A reading from before the claim proves nothing, because a healthy broker may have applied the records since.
	predatesClaim := func() bool { return r.latest.askedAt < cl.madeAt }
	if r.latest == nil || r.latest.standsBelow(offset) && predatesClaim() && !cl.isSettled() {
		r.latest = c.rereadOffset()
	}
	if r.latest.standsBelow(offset) && !predatesClaim() {
		c.holdAgainst(cl, r.latest)
	}
	return r.latest.offset < offset
}

func (c *Cluster) rereadOffset() *reading {
	lease, err := c.acquire(c.base, Want{}, math.MaxInt)
	if err != nil {
		return new(reading)
	}
	defer lease.Release()

	askedAt := c.clock.now()
	offset, _ := lease.appliedOffset() // the lease notes a failure in the broker's health
	return &reading{addr: lease.Addr(), offset: offset, askedAt: askedAt, hasGrown: offset > lease.conn.firstOffset()}
}
