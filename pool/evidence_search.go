package pool

import (
	"slices"
	"time"
)

// If no offset grows, the controllers may have lost their quorum, and then the results are still right. Or all connections
// lead to a broker that is cut off, while a load balancer hides the other brokers. Only a higher offset can tell the two
// apart, and each new connection reports one. So this file opens a few connections to look for one.

const (
	// searchDials is how many connections one search may open.
	searchDials = 4
	// maxSearchPause limits the pause between two searches, if the controller writes idle records.
	maxSearchPause = time.Minute
)

// hasSecondOpinion reports whether the pool is connected to at least two different brokers. The caller holds c.mu.
func (c *Cluster) hasSecondOpinion() bool {
	brokers := 0
	for _, b := range c.brokers {
		if len(b.conns) > 0 && b.isAdvertised() {
			brokers++
		}
	}
	return brokers > 1
}

// searchIfDue starts a search if no connection is both current and growing. The caller holds c.mu.
func (c *Cluster) searchIfDue(isStill bool, now instant) {
	f := &c.frontier
	hasOnlyOutdated := f.leader != nil && f.freshnessOf(&f.leader.progress) == outdated
	needsSearch := isStill || hasOnlyOutdated
	if !needsSearch || c.isSearching || !f.search.isDue(now) {
		return
	}

	minPause, maxPause := offsetsInterval, maxRetestPause
	if hasOnlyOutdated { // lookups are failing
		minPause = tickWithin
	}
	if f.ticks.isRegular {
		maxPause = maxSearchPause
	}
	f.search.postpone(now, maxPause)
	f.search.due = max(f.search.due, now.Add(minPause))

	if addresses := c.mayHideBrokers(); len(addresses) > 0 {
		c.isSearching = true
		c.work.Go(func() { c.search(addresses) })
	}
}

// mayHideBrokers returns the working addresses at which a search is worth its logins. The caller holds c.mu.
func (c *Cluster) mayHideBrokers() []*broker {
	working := slices.DeleteFunc(slices.Clone(c.brokers), func(b *broker) bool { return !b.health.connected || b.hasError() })
	aliases := slices.DeleteFunc(slices.Clone(working), (*broker).isAdvertised)
	switch hasSecondOpinion := c.hasSecondOpinion(); {
	case hasSecondOpinion && !c.frontier.ticks.isRegular:
		return nil
	case hasSecondOpinion || len(aliases) > 0:
		return aliases
	default: // the name may have moved to a replacement
		return working
	}
}

// search opens a few connections, and keeps the first one that is ahead of all others.
func (c *Cluster) search(addresses []*broker) {
	for i := range searchDials {
		b := addresses[i%len(addresses)]
		b.dialer.PreferNext()
		if cn, err := c.openTest(b.base, b); err == nil && c.keepIfAhead(b, cn) {
			break
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.isSearching = false
	c.wake()
}

// keepIfAhead replaces b's connections with cn if its offset is the highest, and otherwise closes cn.
func (c *Cluster) keepIfAhead(b *broker, cn *conn) (isAhead bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	isAhead = cn.firstOffset() > c.frontier.highest && !b.removed && !c.closed
	if isAhead {
		c.frontier.floor = max(c.frontier.floor, cn.firstOffset())
		c.retireConnections(b)
	}

	hasRoom := b.open()+b.dialing < c.cfg.MaxConnectionsPerBroker
	if isAhead && hasRoom {
		cn.epoch = b.epoch
		c.put(b, cn)
	} else {
		cn.Close()
	}
	return isAhead
}
