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

// offsetsInterval is the pause between two rounds. The pool needs up to two rounds to notice a stale broker. The pause is
// a little shorter than two ping intervals, so that an idle broker gets this request instead of every second ping.
const offsetsInterval = 2*pingInterval - time.Second

// progress is what the pool knows about the metadata that a broker has applied. [Cluster.mu] guards it.
type progress struct {
	offset   int64 // the latest applied offset, or 0 if the broker reports none
	advances bool  // the offset has grown, so it isn't just a constant that a proxy has cached
	stale    bool
}

// mayBeStale reports whether b is stale, or is a bootstrap address that could lead to a stale broker, as the address of a
// load balancer does. The caller holds c.mu.
func (c *Cluster) mayBeStale(b *broker) bool {
	return b.progress.stale || c.hasStaleBroker && c.isFallback(b)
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
	c.compareOffsets(c.readOffsets())

	c.mu.Lock()
	defer c.mu.Unlock()
	c.discovery.pausedUntil = 0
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

// readOffset returns the applied offset of a broker, or 0 if it reports none. For the broker's health, the request counts
// as a ping, because a response doesn't show that lookups work.
func (c *Cluster) readOffset(b *broker) (int64, error) {
	lease, err := c.acquire(c.base, Want{Addr: b.addr, noDial: true}, math.MaxInt)
	if err != nil {
		return 0, err
	}
	defer lease.Release()

	v := lease.featuresVersion()
	hasOffset := v >= withFeatures && !lease.UsesZooKeeper() // with ZooKeeper, the same field counts something else
	hasFallenBack := v > lease.conn.Versions().APIVersions
	if !hasOffset || hasFallenBack && b.dropsFeatures {
		return 0, nil
	}

	// A response to ApiVersions alone would hide a missing login, see [Lease.mayPingWithoutList].
	if !lease.conn.Accepted() {
		if err := lease.ping(c.base); err != nil {
			return 0, err
		}
	}

	resp := new(kafkawire.APIVersionsResponse)
	_, err = lease.exchangeOrReplace(c.base, oneRequest(c.connections.APIVersionsRequest(), resp, v))
	b.dropsFeatures = err != nil && hasFallenBack // asking again would cost a connection in every round
	return resp.FinalizedFeaturesEpoch, err
}

// compareOffsets decides which brokers are stale, from the offsets of one round.
func (c *Cluster) compareOffsets(offsets map[*broker]int64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	var target int64
	for b, offset := range offsets {
		target = max(target, b.progress.targetForOthers(offset))
	}

	for b, offset := range offsets {
		wasStale := b.progress.stale
		b.progress.note(offset, target)
		switch isStale := b.progress.stale; {
		case isStale && !wasStale:
			b.log.Warn("the broker has stopped applying metadata, so lookups go to other brokers; check its log, its disks and the controllers",
				"applied_offset", offset, "expected_offset", target)
		case wasStale && !isStale:
			b.log.Info("the broker is applying metadata again")
		}
	}
	c.publishCutOff()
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
	default:
		p.stale = p.stale && isBehind
		p.advances = true
	}
	p.offset = latest
}
