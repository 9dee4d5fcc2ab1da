package pool

import (
	"errors"
	"time"

	"github.com/jackc/puddle/v2"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// Behind a load balancer, or after a machine was replaced, each connection to one address can lead to another broker. A
// round of stale.go reads the offset on only one of them. This file keeps the others from leading to a broker with outdated
// metadata: the pool lends a connection only if it has reported an offset at or above the floor of its address.

const (
	// maxRefusedDials is how many new connections in a row must be below the floor before the pool settles for one.
	maxRefusedDials = 8
	// tickWithin is the time in which the offset of a working broker grows, with a margin. Kafka's default is 0.5 s.
	tickWithin = 1500 * time.Millisecond
)

var errBelowFloor = errors.New("the connection leads to a broker with outdated metadata")

// isBelow reports whether the broker has reported an offset on this connection, and that offset is below floor.
func (c *conn) isBelow(floor int64) bool { return c.offset > 0 && c.offset < floor }

// connectFresh connects to b, and drops connections that are below the floor. It tries again at once only if b has no
// other connection, because callers are then waiting.
func (c *Cluster) connectFresh(b *broker) (*conn, error) {
	for {
		cn, err := c.connect(b.base, b)
		if err != nil {
			return nil, err
		}

		c.mu.Lock()
		hasOthers := b.open() > 0
		isKept := c.keepsNew(b, cn)
		c.mu.Unlock()
		if isKept {
			return cn, nil
		}

		cn.Close()
		if hasOthers {
			return nil, &Error{Kind: Unreachable, Addr: b.addr, Op: "connect", Err: errBelowFloor}
		}
		b.dialer.PreferNext()
	}
}

// keepsNew reports whether the pool keeps a new connection. If it has to settle for one that is below the floor, the
// address is stale until its offset grows. That happens quickly if the cluster was merely recreated. The caller holds c.mu.
func (c *Cluster) keepsNew(b *broker, cn *conn) bool {
	p := &b.progress
	if !cn.isBelow(p.floor) {
		p.refusedDials = 0
		return true
	}

	p.refusedDials++
	mayLeadElsewhere := b.node.Load() == kafkawire.NoNode && p.refusedDials < maxRefusedDials
	if b.open() > 0 || mayLeadElsewhere {
		return false
	}

	// While another discovered broker works, the rounds can compare the two. And if offsets don't grow steadily, nothing
	// might ever clear the mark.
	hasPeer := b.discovered && c.discovered > 1 && !c.onBootstrap()
	isStale := !hasPeer && c.standstill.hasTicked
	if isStale {
		b.logStale(cn.offset, p.floor)
	}
	if isStale && c.offsetsDue != endOfTime {
		c.offsetsDue = c.clock.now().Add(tickWithin)
	}
	for _, other := range c.brokers {
		other.progress.mayBeOld = true
	}
	*p = progress{offset: cn.offset, stale: isStale}
	c.publishOutdated()
	return true
}

// recheck asks for the offset on a connection whose last one is below the floor, and closes the connection if it still is.
// The connection counts as in use meanwhile.
func (c *Cluster) recheck(b *broker, res *puddle.Resource[*conn], floor int64) {
	cn := res.Value()
	lease := &Lease{cluster: c, broker: b, res: res, conn: cn}
	offset, err := lease.appliedOffset()

	switch {
	case err != nil:
		c.closeInUse(b, res, closedBroken)
	case offset > 0 && offset < floor:
		c.logRate.Warn(b.log, "closed a connection that leads to a broker with outdated metadata; check the brokers behind this address, and the controllers",
			"applied_offset", offset, "expected_offset", floor)
		c.closeInUse(b, res, closedReset)
	default:
		cn.offset = max(offset, floor) // a broker that reports no offset isn't asked again for the same floor
		c.giveBack(b, res, false)
		c.sweepBroker(b) // restores the order of the idle connections, so that the unused ones still expire
	}
}
