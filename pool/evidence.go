package pool

import (
	"cmp"
	"slices"
	"time"
)

// This file decides whom the pool believes. A broker that is stale or cut off keeps responding, but names coordinators from
// old metadata. The pool judges connections and not addresses, because each connection to one address can lead to another
// machine, and a verdict must end with its evidence. ADR 20 in docs/adr has the whole model on one page.

// A freshness is the pool's verdict on the metadata behind a connection. A higher value is worse.
type freshness uint8

const (
	current   freshness = iota // nothing speaks against the connection
	behind                     // another connection is ahead, and gets the lookups while it works
	farBehind                  // the other is ahead by more than the tolerance, and gets their retries too
	outdated                   // its coordinators must not be used
)

// settleTime is how long a connection has to catch up, or to show that its offset grows, before the pool gives up on it.
const settleTime = 4 * tickWithin

// evidence is what a broker has reported on one connection, and what follows from that. [Cluster.mu] guards it.
type evidence struct {
	progress   progress    // see evidence_offsets.go
	list       *sharedList // the brokers in the latest Metadata response, or nil; see evidence_lists.go
	listedAt   instant
	wasOmitted bool // the lister has omitted the broker, which has shown no sign of applying metadata since

	// [Cluster.judgeAddress] derives these fields, and nothing else sets them.
	freshness    freshness
	doubtedSince instant // when the connection stopped being current, or longAgo
	isWithheld   bool    // the pool doesn't lend it, because its address has a fresher connection
	readDue      instant // when to ask the broker again, see evidence_reads.go
}

// doubtedFor returns how long the connection had been in doubt at its last reading.
func (e *evidence) doubtedFor() time.Duration {
	if e.freshness == current {
		return 0
	}
	return e.progress.readAt.Sub(e.doubtedSince)
}

// IsOutdated reports whether the lease's broker responds from outdated metadata, because it is cut off or stale (see the
// package's terms). It takes no lock and sends no request.
func (l *Lease) IsOutdated() bool { return l.conn.isOutdated.Load() }

// Outdated returns the addresses whose connections are all outdated, see [Lease.IsOutdated]. It sends no request.
func (c *Cluster) Outdated() []string {
	return c.addrsWith(func(b *broker) bool { return b.freshness == outdated })
}

// DoubtedSince returns the addresses at which a connection has been behind or outdated at any moment since t.
func (c *Cluster) DoubtedSince(t time.Time) []string {
	return c.addrsWith(func(b *broker) bool { return b.freshness != current || b.doubtedAt >= c.clock.at(t) })
}

func (c *Cluster) addrsWith(keep func(*broker) bool) (addrs []string) {
	for _, b := range c.brokersWith(keep) {
		addrs = append(addrs, b.addr)
	}
	return addrs
}

// judge works out all verdicts again from the evidence. The caller holds c.mu, and serves the queue afterward.
func (c *Cluster) judge() {
	now := c.clock.now()
	if _, isOpen := c.open[c.lister]; !isOpen || c.lister.listedAt == longAgo { // it was closed or replaced
		c.lister = nil
	}
	c.surveyOffsets(now)

	doubted := 0
	for _, b := range c.brokers {
		c.judgeAddress(b, now)
		if b.freshness != current {
			doubted += len(b.conns)
		}
	}
	c.doubted = doubted
	c.settleClaims()
}

// judgeAddress judges b's connections. An address is as good as its freshest connection, and lends no other. The caller
// holds c.mu.
func (c *Cluster) judgeAddress(b *broker, now instant) {
	if c.mayBeReplaced(b, now) {
		c.retireConnections(b)
		c.wake()
	}
	if len(b.conns) == 0 {
		b.freshness = current
		return
	}

	b.freshness = outdated
	for _, cn := range b.conns {
		c.judgeConn(cn, now)
		b.freshness = min(b.freshness, cn.freshness)
		if cn.freshness != current {
			b.doubtedAt = now
		}
	}

	for _, cn := range b.conns {
		cn.isWithheld = cn.freshness > b.freshness
		cn.readDue = c.nextRead(b, cn)
	}
	if slices.ContainsFunc(b.conns, func(cn *conn) bool { return cn.isWithheld }) {
		c.startDueUpkeep(b, now)
	}
	c.logStale(b)
}

// judgeConn judges one connection by its offset and by the lister's list. The caller holds c.mu.
func (c *Cluster) judgeConn(cn *conn, now instant) {
	isOmitted := c.isOmitted(cn)
	cn.wasOmitted = cn.wasOmitted || isOmitted && c.lister.listedAt >= cn.opened
	cn.freshness = c.frontier.freshnessOf(&cn.progress)
	if cn.wasOmitted || isOmitted {
		cn.freshness = outdated
	}
	cn.isOutdated.Store(cn.freshness == outdated)

	if cn.freshness == current {
		cn.doubtedSince = longAgo
	} else {
		cn.doubtedSince = cmp.Or(cn.doubtedSince, now)
	}
}

// logStale logs when a broker has become stale, and when it has recovered. A healthy broker can need five seconds to apply
// a large change, so the warning waits that long. The caller holds c.mu.
func (c *Cluster) logStale(b *broker) {
	cn := b.conns[0]
	isStale := b.freshness == outdated && cn.progress.hasStalled && cn.doubtedFor() > 5*time.Second
	switch {
	case isStale && !b.isLoggedAsStale:
		b.isLoggedAsStale = true
		b.log.Warn("the broker has stopped applying metadata, so coordsvc no longer uses its results; check its log, its disks and the controllers",
			"applied_offset", cn.progress.offset, "expected_offset", c.frontier.floor)
	case b.freshness == current && b.isLoggedAsStale:
		b.isLoggedAsStale = false
		b.log.Info("the broker is applying metadata again")
	}
}
