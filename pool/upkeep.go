package pool

import (
	"time"

	"github.com/jackc/puddle/v2"

	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// The pool itself needs its connections now and then: to ping a broker, to read what it has applied, to renew a SASL
// session, and to close those that have expired. This file takes a connection away from callers for such upkeep.

// nextUpkeep returns when the pool takes cn away from callers, and what it does then. Before a read, callers come first for
// up to lateAfter, and a round leaves them an idle connection. The caller holds c.mu, and cn doesn't count as idle.
func (c *Cluster) nextUpkeep(cn *conn, now instant) (instant, func(*Lease) closeReason) {
	readDue := cn.readDue
	isNeeded := c.waiters.Len() > 0 || c.idle <= c.doubted && len(c.returning) > 0
	if cn.isWithheld {
		readDue = longAgo
	} else if isNeeded && readDue != endOfTime {
		readDue = readDue.Add(lateAfter)
	}

	renewAt := cn.session.Load().renewal()
	switch due := min(readDue, renewAt, cn.checkDue); {
	case renewAt <= max(due, now):
		return due, (*Lease).renewSession
	case due == readDue:
		return due, (*Lease).read
	default: // [Cluster.tend] checks the expiry before any work
		return due, func(*Lease) closeReason { return keep }
	}
}

// startDueUpkeep starts the upkeep that is due on b's idle connections, and returns when to call it again. It also restores
// their order, so that the unused ones still expire. The caller holds c.mu.
func (c *Cluster) startDueUpkeep(b *broker, now instant) instant {
	next := endOfTime
	for _, cn := range b.conns { // those in use may be idle by then
		if due, _ := c.nextUpkeep(cn, now); due > now {
			next = min(next, due)
		} else {
			b.needsReview = true
		}
	}
	if !b.needsReview { // the usual case, which needs no allocation
		return next
	}
	b.needsReview = false
	for _, res := range c.takeAll(b) {
		if due, work := c.nextUpkeep(res.Value(), now); due <= now {
			c.tend(b, res, work)
		} else {
			next = min(next, due)
			c.putIdle(b, res)
		}
	}
	return next
}

// tend runs work on a connection in the background, and then gives it back unless work returns a reason to close it. The
// connection counts as in use meanwhile. Upkeep is quicker than a dial, so callers wait for the connection until it is
// late. The caller holds c.mu.
func (c *Cluster) tend(b *broker, res *puddle.Resource[*conn], work func(*Lease) closeReason) {
	cn := res.Value()
	b.tending++
	if !cn.isWithheld {
		c.returning[cn] = c.clock.now().Add(lateAfter)
	}

	c.work.Go(func() {
		why := cn.expired(c.clock.now(), &c.cfg)
		if why == keep {
			why = work(&Lease{cluster: c, broker: b, res: res, conn: cn})
		}

		c.mu.Lock()
		delete(c.returning, cn)
		b.tending--
		c.mu.Unlock()
		if why == keep {
			c.giveBack(b, res, false)
		} else {
			c.closeInUse(b, res, why)
		}
		c.wake()
	})
}

// returningSoon returns how many connections are about to come back from their upkeep. The caller holds c.mu.
func (c *Cluster) returningSoon(now instant) (count int) {
	for _, lateAt := range c.returning {
		if now < lateAt {
			count++
		}
	}
	return count
}

// keepAlive pings the broker, which also keeps the connection from expiring as idle.
func (l *Lease) keepAlive() closeReason {
	_ = l.ping(l.cluster.base) // the lease notes a failure in the broker's health
	l.conn.idleSince = l.cluster.clock.now()
	return keep
}

// renewSession re-authenticates the connection. No caller is waiting for that, so a failure only drops the connection. The
// next dial will show whether the credentials still work.
func (l *Lease) renewSession() closeReason {
	c, cn := l.cluster, l.conn
	err := c.renew(cn)
	if err == nil {
		cn.session.Store(newSession(cn.Session(), c.clock))
		cn.idleSince = c.clock.now()
		c.count.renewals.Add(1)
		return keep
	}

	if c.base.Err() == nil {
		c.count.failedRenewals.Add(1)
		c.logRate.Warn(l.broker.log, "re-authentication failed, the connection is replaced", "error", err.Error())
		c.exchangeFailed(l.broker, cn, err)
	}
	return closedSession
}

// renew re-authenticates a connection. If a callback in the Config panics, renew returns an error.
func (c *Cluster) renew(cn *conn) (err error) {
	defer kafkaconn.Recover(cn.Addr(), &err)
	return cn.Authenticate(c.base)
}

// sleep waits for d, or until the pool is closed.
func (c *Cluster) sleep(d time.Duration) {
	select {
	case <-time.After(d):
	case <-c.base.Done():
	}
}
