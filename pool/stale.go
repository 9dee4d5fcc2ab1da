package pool

import (
	"math"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file detects stale brokers: KRaft brokers that have stopped applying metadata, for example because a disk hangs.
// Like a broker that is cut off, a stale broker returns outdated coordinators, and the pool treats both alike (see
// cutoff.go). But the other brokers still list a stale broker. Only its ApiVersions response gives it away, because that
// has the offset of the metadata that it has applied.
//
// The pool reads these offsets in rounds. A broker is behind if it has not reached the offset that another broker had
// reported a round earlier, so a lag of a few seconds or a slow link doesn't count. Kafka documents only that the value
// grows, and a proxy may invent it. So a broker that is behind becomes stale only if its own offset stands still, and it
// stays stale until it has caught up.
//
// Two more files handle an address that can lead to several brokers, such as that of a load balancer.
// stale_connections.go compares its connections with each other, and stale_standstill.go looks for a second opinion if
// no offset grows.

// offsetsInterval is the pause between two rounds. The pool needs up to two rounds to notice a stale broker. The pause is
// a little shorter than two ping intervals, so that an idle broker gets this request instead of every second ping.
const offsetsInterval = 2*pingInterval - time.Second

// progress is what the pool knows about the metadata that a broker has applied. [Cluster.mu] guards it.
type progress struct {
	offset   int64 // the latest applied offset, or 0 if the broker reports none
	floor    int64 // an offset that every working broker has had a round to reach, or 0; see stale_connections.go
	advances bool  // the offset has grown, so it isn't just a constant that a proxy has cached
	stale    bool

	refusedDials int  // how many new connections in a row were below the floor
	mayBeOld     bool // another address has gone below its floor since, so the cluster may have been recreated
}

// mayBeStale reports whether b is stale, or is a bootstrap address that could lead to a stale broker, as the address of a
// load balancer does. Such an address is cleared once it has reported a higher offset. The caller holds c.mu.
func (c *Cluster) mayBeStale(b *broker) bool {
	mayLeadToStale := !b.discovered && c.staleOffset > 0 && b.progress.offset <= c.staleOffset
	return b.progress.stale || mayLeadToStale
}

// startRoundIfDue starts a round if one is due, and returns when to call it again. The caller holds c.mu.
//
// A round and a Metadata refresh take turns, because together they would need a second connection to a broker that is
// otherwise idle. Neither waits longer than lateAfter, so that a hung broker can't hold up both.
func (c *Cluster) startRoundIfDue(now instant) instant {
	if now < c.offsetsDue {
		return c.offsetsDue
	}
	if latest := c.offsetsDue.Add(lateAfter); c.discovery.running && now < latest {
		return latest // the refresh wakes this goroutine when it ends
	}

	c.discovery.pausedUntil = now.Add(lateAfter)
	c.offsetsDue = endOfTime
	c.work.Go(c.runRound)
	return c.offsetsDue
}

// runRound marks the stale brokers, and schedules the next round.
func (c *Cluster) runRound() {
	offsets := c.readOffsets()
	higher := c.searchHigherOffset(offsets)
	c.noteStandstill(offsets)
	c.compareOffsets(offsets, higher)
	c.sweep() // rechecks the idle connections that were not part of the round

	c.mu.Lock()
	defer c.mu.Unlock()
	c.discovery.pausedUntil = longAgo
	c.offsetsDue = c.clock.now().Add(offsetsInterval)
	c.wake()
}

// readOffsets returns the applied offsets of the brokers that respond. It leaves out the brokers that seem to be hung,
// because they would delay the round.
func (c *Cluster) readOffsets() map[*broker]int64 {
	offsets := map[*broker]int64{}
	var reading sync.WaitGroup

	c.mu.Lock()
	now := c.clock.now()
	for _, b := range c.brokers {
		isWorking := b.open() > 0 && b.activity.silence(now) < pingInterval
		if !isWorking || !c.keepsWarm(b) {
			continue
		}
		reading.Go(func() {
			offset, err := c.readOffset(b)
			if err != nil {
				return
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			offsets[b] = offset
		})
	}
	c.mu.Unlock()

	reading.Wait()
	return offsets
}

// readOffset returns the applied offset of a broker, or 0 if it reports none.
func (c *Cluster) readOffset(b *broker) (int64, error) {
	lease, err := c.acquire(c.base, Want{Addr: b.addr, noDial: true}, math.MaxInt)
	if err != nil {
		return 0, err
	}
	defer lease.Release()

	before := lease.conn.offset
	offset, err := lease.appliedOffset()

	c.mu.Lock()
	defer c.mu.Unlock()
	p := &b.progress
	switch {
	case err != nil:
	case offset <= 0 || offset < before: // Kafka's offsets never go back on a connection, so the floor means nothing
		p.floor = 0
	case p.advances && offset < p.offset: // this connection leads to another broker than that of the last round
		p.floor = p.offset
		return 0, errBelowFloor
	}
	return offset, err
}

// appliedOffset asks the broker for its applied offset, and returns 0 if it reports none. For the broker's health, the
// request counts as a ping, because a response doesn't show that lookups work.
func (l *Lease) appliedOffset() (int64, error) {
	c, b := l.cluster, l.broker
	c.mu.Lock()
	dropsFeatures := !b.featuresRetest.isDue(c.clock.now())
	c.mu.Unlock()

	v := l.featuresVersion()
	hasOffset := v >= withFeatures && !l.UsesZooKeeper() // with ZooKeeper, the same field counts something else
	hasFallenBack := v > l.conn.Versions().APIVersions
	if !hasOffset || hasFallenBack && dropsFeatures {
		return 0, nil
	}

	// A response to ApiVersions alone would hide a missing login, see [Lease.mayPingWithoutList].
	if !l.conn.Accepted() {
		if err := l.ping(c.base); err != nil {
			return 0, err
		}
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
		l.conn.offset = resp.FinalizedFeaturesEpoch
	case hasFallenBack: // a proxy may drop this version, and then each try costs a connection
		b.featuresRetest.postpone(c.clock.now(), maxRetestPause)
	}
	return resp.FinalizedFeaturesEpoch, err
}

// compareOffsets decides which brokers are stale, from the offsets of one round. A broker whose offset stands still is
// stale if it is below target, or below what another broker had reached a round earlier.
func (c *Cluster) compareOffsets(offsets map[*broker]int64, target int64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for b, offset := range offsets {
		target = max(target, b.progress.targetForOthers(offset))
	}
	if isStandstill(offsets) { // what the brokers that no longer respond had reached is then the only evidence
		for _, b := range c.brokers {
			if !b.progress.mayBeOld {
				target = max(target, b.progress.floor)
			}
		}
	}

	for b, offset := range offsets {
		wasStale := b.progress.stale
		b.progress.note(offset, target)
		switch isStale := b.progress.stale; {
		case isStale && !wasStale:
			b.logStale(offset, target)
		case wasStale && !isStale:
			b.log.Info("the broker is applying metadata again")
		}
	}
	c.publishOutdated()
}

func (b *broker) logStale(offset, expected int64) {
	b.log.Warn("the broker has stopped applying metadata, so coordsvc no longer uses its results; check its log, its disks and the controllers",
		"applied_offset", offset, "expected_offset", expected)
}

// targetForOthers returns the offset that the other brokers must have reached, now that this broker reports latest. That
// is its offset from the previous round, or 0 if its offsets don't behave like Kafka's.
func (p *progress) targetForOthers(latest int64) int64 {
	isCredible := latest > p.offset || latest == p.offset && p.advances
	if !isCredible {
		return 0
	}
	return p.offset
}

// note records the broker's latest offset, and decides whether the broker is stale.
func (p *progress) note(latest, target int64) {
	isBehind := latest < target
	switch {
	case p.offset == 0 || latest < p.offset:
		// There is nothing to compare with. An offset goes back if the cluster was recreated, or if a proxy invents it.
		*p = progress{}
	case latest == p.offset:
		p.stale = p.stale || isBehind // the broker stays stale even if no other broker responds anymore
		if p.advances {
			p.floor = latest
		}
	default:
		p.stale = p.stale && isBehind
		p.floor = p.offset + 1
		p.advances = true
	}
	p.offset = latest
	p.mayBeOld = false
}
