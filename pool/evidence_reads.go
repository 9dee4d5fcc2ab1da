package pool

import (
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file keeps the evidence on each connection up to date. The pool reads an idle connection when that is due, and a
// busy one when it comes back.

// offsetsInterval is the time between two rounds, in which the pool reads the offset on the connections in use. It needs up
// to two rounds to notice a stale broker. The interval is a little shorter than two ping intervals, so that an idle broker
// gets this request instead of every second ping.
const offsetsInterval = 2*pingInterval - time.Second

// nextRead returns when to read cn again. The caller holds c.mu.
func (c *Cluster) nextRead(b *broker, cn *conn) instant {
	readAt := cn.progress.readAt
	soon := readAt.Add(tickWithin)
	nextRound := soon.nextMultipleOf(offsetsInterval)

	// The pool reads the leader early for two reasons: only its growth can outdate the others, and only quick growth shows
	// idle records. The latter isn't urgent, so it waits for the first round, which a short command never reaches.
	f := &c.frontier
	mayRaiseFloor := c.doubted > 0 && f.floor == 0 && readAt == cn.progress.movedAt
	isOnTrial := f.ticks.trials > 0 && readAt.Sub(longAgo) >= offsetsInterval

	switch {
	case cn.isWithheld && readAt < cn.doubtedSince: // its last reading may just be older than the others
		return readAt
	case cn == f.leader && (mayRaiseFloor || isOnTrial) && readAt >= c.prepareUntil: // not during ok-to-stop
		return soon
	case cn.freshness != current: // the pause doubles while the doubt lasts
		return min(nextRound, max(soon, readAt.Add(cn.doubtedFor())))
	case c.doubted > 0 || c.StandsStill() || c.keepsWarm(b): // an unused bootstrap address matters only if brokers fail
		return nextRound
	default:
		return endOfTime
	}
}

// read renews the evidence on the lease's connection, and judges it. It returns why the pool must close it, or keep.
func (l *Lease) read() closeReason {
	c, b, cn := l.cluster, l.broker, l.conn
	c.mu.Lock()
	pause := cn.readDue.Sub(c.clock.now()) // a withheld connection comes early
	c.mu.Unlock()
	c.sleep(min(pause, tickWithin))

	if l.needsList() && l.ping(c.base) != nil {
		return closedBroken
	}
	offset, err := l.appliedOffset()
	if err != nil {
		return closedBroken
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if len(b.conns) == 1 && c.keepsWarm(b) { // reads take the place of pings
		cn.idleSince = c.clock.now()
	}
	l.noteOffset(offset)
	if !cn.isWithheld || cn.doubtedFor() < tickWithin {
		return keep
	}

	if cn.progress.isBelow(c.frontier.floor) {
		c.logRate.Warn(b.log, "closed a connection that leads to a broker with outdated metadata; check the brokers behind this address, and the controllers")
	}
	return closedReset
}

// noteOffset records a reading on the lease's connection, and judges it. The caller holds [Cluster.mu].
func (l *Lease) noteOffset(offset int64) {
	c, cn := l.cluster, l.conn
	now := c.clock.now()

	// A growing offset shows that the broker applies metadata, which ends an omission. If there is no lister that could omit
	// it again, the pool waits for stronger evidence: growth after a standstill, or for a long time.
	p := &cn.progress
	isConvincing := c.lister != nil || p.hasStood() || p.grows() && now.Sub(p.grewAt) >= steadyAfter
	if offset > p.offset && isConvincing {
		cn.wasOmitted = false
	}
	c.frontier.noteNext(cn, offset, now)
	c.judgeAddress(l.broker, now)
}

// noteFirstGrowth uses an offset that a caller has read, if it is the first to show that the offset grows. Until then,
// the pool doubts the connection, and would take it away for a read between two requests of the same call. Only the
// pool's own read clears an outdated connection, because that may need a broker list too.
func (l *Lease) noteFirstGrowth(offset int64) {
	c, p := l.cluster, &l.conn.progress
	c.mu.Lock()
	defer c.mu.Unlock()
	hasGrown := p.offset > 0 && offset > p.offset
	if hasGrown && !p.grows() && !l.IsOutdated() {
		l.noteOffset(offset)
		c.wake() // the other connections may be behind now
	}
}

// firstOffset returns the applied offset that the broker reported during the dial, or 0 if it reported none.
func (c *conn) firstOffset() int64 {
	if c.usesZooKeeper() {
		return 0
	}
	return c.Versions().AppliedOffset
}

// appliedOffset asks the broker for its applied offset, and returns 0 if it reports none. For the broker's health, the
// request counts as a ping, because a response doesn't show that lookups work.
func (l *Lease) appliedOffset() (int64, error) {
	c, b := l.cluster, l.broker
	c.mu.Lock()
	dropsFeatures := !b.featuresRetest.isDue(c.clock.now(), 0, maxRetestPause)
	c.mu.Unlock()

	v := l.featuresVersion()
	hasOffset := v >= withFeatures && !l.UsesZooKeeper() // with ZooKeeper, the same field counts something else
	hasFallenBack := v > l.conn.Versions().APIVersions
	if !hasOffset || hasFallenBack && dropsFeatures {
		return 0, nil
	}

	resp := new(kafkawire.APIVersionsResponse)
	_, err := l.exchangeOrReplace(c.base, oneRequest(c.connections.APIVersionsRequest(), resp, v))
	if hasFallenBack && err == nil {
		b.dialer.Forget() // the fallback was needless, and hides the offset of new connections
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil:
		b.featuresRetest = retest{}
	case hasFallenBack: // a proxy may drop this version, and then each try costs a connection
		b.featuresRetest.noteTry(c.clock.now())
	}
	return resp.FinalizedFeaturesEpoch, err
}
