package pool

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"
)

// A KRaft broker's applied offset normally grows twice a second. If no offset grows, the controllers may have lost their
// quorum, and then the results are still right. Or all connections lead to a broker that is cut off, while a load balancer
// hides the other brokers. Only a higher offset can tell the two apart, and each new connection reports one. So this file
// opens a few connections during a standstill.

const (
	// standstillDials is how many connections one search for a higher offset may open.
	standstillDials = 4
	// maxStandstillPause limits the pause between two searches, if the offset is known to grow in this cluster.
	maxStandstillPause = time.Minute
)

// standstill is what the pool knows about whether the cluster's offset grows. [Cluster.mu] guards it, except for isNow.
type standstill struct {
	// hasTicked is set if the offset has grown in two rounds in a row. It rarely does with metadata.max.idle.interval.ms=0,
	// or behind a proxy that caches ApiVersions, and a standstill then means nothing. The field is never cleared.
	hasTicked bool
	hasGrown  bool // an offset grew in the last round
	search    retest
	isNow     atomic.Bool // the result of StandsStill
}

// StandsStill reports whether the cluster's metadata has stopped changing on every broker that the pool can reach. Either
// the controllers have lost their quorum, or those brokers have lost contact with them. StandsStill takes no lock and
// sends no request.
func (c *Cluster) StandsStill() bool { return c.standstill.isNow.Load() }

// hasGrown reports whether any offset is higher than in the previous round. The caller holds [Cluster.mu].
func hasGrown(offsets map[*broker]int64) bool {
	for b, offset := range offsets {
		if b.progress.offset > 0 && offset > b.progress.offset {
			return true
		}
	}
	return false
}

// isStandstill reports whether an offset is the same as in the previous round, and none has grown. The caller holds
// [Cluster.mu].
func isStandstill(offsets map[*broker]int64) bool {
	for b, offset := range offsets {
		if offset > 0 && offset == b.progress.offset {
			return !hasGrown(offsets)
		}
	}
	return false
}

// searchHigherOffset opens new connections if the offsets of a round stand still. If one of them reports a higher offset,
// searchHigherOffset adds it to the offsets and returns it. Otherwise it returns 0.
func (c *Cluster) searchHigherOffset(offsets map[*broker]int64) int64 {
	addresses := c.beginSearch(offsets)
	for i := 0; i < standstillDials && addresses != nil; i++ {
		b := addresses[i%len(addresses)]
		if offset := c.offsetOfNewConnection(b); offset > offsets[b] {
			offsets[b] = offset
			return offset
		}
	}
	return 0
}

// noteStandstill updates the result of [Cluster.StandsStill] from the offsets of a round.
func (c *Cluster) noteStandstill(offsets map[*broker]int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &c.standstill
	isNow := s.hasTicked && isStandstill(offsets)
	if wasBefore := s.isNow.Swap(isNow); isNow && !wasBefore {
		c.cfg.Logger.Warn("no broker that coordsvc can reach is applying metadata, so results may be out of date; check the controllers, and the network between them and the brokers")
	} else if wasBefore && hasGrown(offsets) {
		c.cfg.Logger.Info("the brokers are applying metadata again")
	}
}

// beginSearch notes whether the offsets have grown. It returns the addresses at which to search for a higher offset now,
// or nil.
func (c *Cluster) beginSearch(offsets map[*broker]int64) []*broker {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, now := &c.standstill, c.clock.now()
	hadGrown := s.hasGrown
	s.hasGrown = hasGrown(offsets)
	if hadGrown && s.hasGrown {
		s.hasTicked = true
		s.search = retest{}
	}

	addresses := slices.Collect(maps.Keys(offsets))
	aliases := slices.DeleteFunc(slices.Clone(addresses), func(b *broker) bool { return b.discovered })
	hasSecondOpinion := len(addresses)-len(aliases) > 1
	if !isStandstill(offsets) || hasSecondOpinion || !s.search.isDue(now) {
		return nil
	}

	if s.hasTicked {
		s.search.postpone(now, maxStandstillPause)
	} else {
		s.search.postpone(now, maxRetestPause)
	}
	if len(aliases) > 0 { // they are more likely to lead to another broker
		return aliases
	}
	return addresses
}

// offsetOfNewConnection returns the applied offset that a new connection to b reports, or 0.
func (c *Cluster) offsetOfNewConnection(b *broker) int64 {
	ctx, cancel := context.WithTimeout(b.base, offsetsInterval)
	defer cancel()
	if !c.mayLogIn(ctx, b) {
		return 0
	}

	b.dialer.PreferNext()
	cn, err := c.connect(ctx, b)
	if err != nil {
		return 0
	}
	cn.Close()
	return cn.offset
}
