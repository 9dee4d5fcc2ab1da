package pool

import (
	"cmp"
	"time"
)

// A KRaft broker's ApiVersions response has the offset of the metadata that the broker has applied. This file compares
// these offsets. Kafka documents only that the value grows, and a proxy may cache or invent it. So a low offset counts
// against a connection only while it stands still, and a high one makes others outdated only once it has grown.

const (
	// tickWithin is the time in which idle records make the offset grow, with a margin. Kafka's default is 0.5 s.
	tickWithin = 750 * time.Millisecond
	// tolerance is how many records a broker may lack without being outdated. When the controller quorum is lost, its last
	// records don't reach all brokers.
	tolerance = 4
	// floorOutlasts is how long the floor counts against an unfamiliar broker once no connection reaches it, in a cluster
	// with idle records. The pool meanwhile searches for a better connection.
	floorOutlasts = 30 * time.Second
)

// progress is what the offsets on one connection have shown. [Cluster.mu] guards it.
type progress struct {
	offset  int64 // 0 or less if the broker reports none
	ahead   int64 // the highest offset that the pool knew when it read this one
	readAt  instant
	movedAt instant // when the offset last changed, or was first read
	grewAt  instant // when it first changed after standing still, or longAgo if it is not known to grow

	hasStalled bool // the offset has stood still below the floor, and hasn't reached it since
	// isUnfamiliar is set if the connection began below the floor, at an offset that its address had not reported. It may
	// lead to a stale broker, but also to a cluster that was recreated or restored.
	isUnfamiliar bool
}

func (p *progress) isBelow(floor int64) bool { return p.offset > 0 && p.offset+tolerance < floor }

func (p *progress) grows() bool { return p.grewAt != longAgo }

func (p *progress) hasStood() bool { return p.readAt.Sub(p.movedAt) >= settleTime }

// lags reports whether p's offset is lower than other's, and isn't known to grow. One idle record doesn't count, because
// the two were not read at the same moment.
func (p *progress) lags(other *progress) bool {
	return p.offset > 0 && !p.grows() && p.offset+1 < other.offset
}

// frontier is how far the cluster's metadata has come. [Cluster.mu] guards it, and [Cluster.doubtFloor] says when it ends.
type frontier struct {
	clusterID string
	floor     int64 // the highest offset that has grown on a connection, or that a search has found
	highest   int64 // the highest offset on an open connection that the lister doesn't omit
	leader    *conn // a connection that has reported the highest offset, or nil
	isStill   bool  // no offset grows, whatever the reason
	stillAt   int64 // the highest offset during the latest standstill, or 0 if an offset has grown since
	ticks     ticks
	search    retest
	// mayBeCached is set if the highest offset has never grown and its broker keeps failing, as behind a proxy that
	// answers ApiVersions from a cache. Lookups must not stay with that broker.
	mayBeCached bool
}

// newFrontier returns the frontier of a cluster that the pool knows nothing about.
func newFrontier(now instant) frontier {
	return frontier{ticks: ticks{trials: tickTrials}, search: retest{last: now.Add(offsetsInterval)}}
}

// freshnessOf returns what the offsets say about a connection.
func (f *frontier) freshnessOf(p *progress) freshness {
	standsStill := p.offset > 0 && !p.grows()
	wasBelowFloor := p.isBelow(min(p.ahead, f.floor))
	switch {
	case wasBelowFloor && (standsStill || p.hasStalled):
		return outdated
	case standsStill && p.isBelow(f.highest) && !f.mayBeCached:
		return farBehind
	case standsStill && p.offset < f.highest:
		return behind
	default:
		return current
	}
}

// noteFirst records the offset of a new connection. previous is the last connection to the same address, or nil.
func (f *frontier) noteFirst(cn, previous *conn, now instant) {
	p := progress{offset: cn.firstOffset(), ahead: max(f.floor, f.highest), readAt: now, movedAt: now}
	isFamiliar := previous != nil && previous.progress.offset == p.offset && !previous.progress.isUnfamiliar
	p.isUnfamiliar = p.isBelow(f.floor) && !isFamiliar
	if isFamiliar { // the standstill goes on
		p.movedAt = previous.progress.movedAt
	}
	cn.progress = p
}

// noteNext records a further reading on a connection.
func (f *frontier) noteNext(cn *conn, offset int64, now instant) {
	p := &cn.progress
	hasMoved := p.offset > 0 && offset != p.offset
	if hasMoved && offset > p.offset {
		f.floor = max(f.floor, offset)
	}
	if hasMoved && p.grows() { // twice in a row
		f.search = retest{}
		f.ticks.noteGrowth(now.Sub(p.grewAt))
	}
	if cn == f.leader && (hasMoved || now.Sub(p.movedAt) >= tickWithin) {
		f.ticks.noteTrial(hasMoved)
	}

	p.isUnfamiliar = p.isUnfamiliar || offset < p.offset // a proxy has kept the connection open
	p.offset = offset
	p.ahead = max(f.floor, f.highest)
	p.readAt = now
	if hasMoved {
		p.grewAt = cmp.Or(p.grewAt, now)
		p.movedAt = now
	} else if p.hasStood() {
		p.grewAt = longAgo
	}
	p.hasStalled = p.isBelow(f.floor) && (p.hasStalled || p.hasStood())
	p.isUnfamiliar = p.isBelow(f.floor) && p.isUnfamiliar
}

// surveyOffsets updates the frontier from the open connections. The caller holds c.mu.
func (c *Cluster) surveyOffsets(now instant) {
	f := &c.frontier
	c.followClusterID(now)
	f.highest = 0
	f.leader = nil
	f.isStill = false
	if c.Mixed() != nil { // the offsets of two clusters can't be compared
		f.floor = 0
		return
	}

	var unfamiliar *conn
	var standsAt int64
	var grows bool
	for _, b := range c.brokers {
		for _, cn := range b.conns {
			p := &cn.progress
			if p.offset > f.highest && !c.isOmitted(cn) {
				f.highest = p.offset
				f.leader = cn
				f.mayBeCached = f.floor == 0 && b.health.failedLookups.Load() > 1
			}
			if p.isUnfamiliar && (unfamiliar == nil || p.grows()) {
				unfamiliar = cn
			}
			if p.hasStood() {
				standsAt = max(standsAt, p.offset)
			}
			grows = grows || p.grows() && now.Sub(p.readAt) < 2*offsetsInterval
		}
	}
	f.judgeStandstill(standsAt, grows)
	if unfamiliar != nil && f.highest+tolerance < f.floor {
		c.doubtFloor(&unfamiliar.progress, now)
	}
}

// judgeStandstill sets isStill. standsAt is the highest offset that has stood still on an open connection. A standstill
// goes on if a new connection reports about the same offset, although it is too young to have stood still.
func (f *frontier) judgeStandstill(standsAt int64, grows bool) {
	hasStood := standsAt > 0 && standsAt+tolerance >= f.highest
	goesOn := f.stillAt > 0 && f.leader != nil && f.stillAt-tolerance <= f.highest && f.highest <= f.stillAt+tolerance
	f.isStill = !grows && (hasStood || goesOn)
	if grows {
		f.stillAt = 0
	} else if hasStood {
		f.stillAt = f.highest
	}
}

// doubtFloor ends the floor or the whole frontier once the cluster seems to have been recreated or restored. It is called
// when no connection reaches the floor, and p is the progress of an unfamiliar connection. The caller holds c.mu.
func (c *Cluster) doubtFloor(p *progress, now instant) {
	f := &c.frontier
	patience := settleTime
	if f.ticks.isRegular {
		patience = floorOutlasts
	}
	if p.grows() || c.hasSecondOpinion() { // it isn't just one stale broker
		*f = newFrontier(now)
	} else if now.Sub(p.movedAt) >= patience { // it may be, so keep the warning about a standstill
		f.floor = 0
	}
}

// followClusterID ends the frontier once the bootstrap addresses lead only to other clusters. That takes no new start from
// these addresses if discovery is off. The caller holds c.mu.
func (c *Cluster) followClusterID(now instant) {
	f, id := &c.frontier, ""
	for _, b := range c.brokers {
		if c.cfg.BootstrapOnly && c.leadsToCluster(b) && (id == "" || b.sighting.clusterID == f.clusterID) {
			id = b.sighting.clusterID
		}
	}
	if isForeign(id, f.clusterID) {
		*f = newFrontier(now)
	}
	f.clusterID = cmp.Or(id, f.clusterID)
}
