package pool

import (
	"math/rand/v2"
	"slices"
	"time"
)

// If no offset grows, the controllers may have lost their quorum, and then the results are still right. Or all connections
// lead to a broker that is cut off, while a load balancer hides the other brokers. Only a higher offset can tell the two
// apart, and each new connection reports one. So this file opens a few connections to look for one.

const (
	// searchDials is how many connections one search may open to the aliases, and to the advertised addresses.
	searchDials = 4
	// maxSearchPause limits the pause between two searches, unless a standstill is normal in this cluster.
	maxSearchPause = 45 * time.Second
)

// hasSecondOpinion reports whether the pool is connected to two different brokers that agree on the offset. The caller holds c.mu.
func (c *Cluster) hasSecondOpinion() bool {
	brokers := 0
	for _, b := range c.brokers {
		if len(b.conns) > 0 && b.isAdvertised() && !b.conns[0].progress.isBelow(c.frontier.highest) {
			brokers++
		}
	}
	return brokers > 1
}

// hasOnlyOutdated reports whether the pool has connections, and all are outdated. The caller holds c.mu.
func (c *Cluster) hasOnlyOutdated() bool {
	isUsable := func(b *broker) bool { return len(b.conns) > 0 && b.freshness != outdated }
	return c.doubted > 0 && !slices.ContainsFunc(c.brokers, isUsable)
}

// searchIfDue starts a search if no offset grows, or if all connections are outdated. The caller holds c.mu.
func (c *Cluster) searchIfDue(now instant) {
	minPause, maxPause := offsetsInterval, maxRetestPause
	hasOnlyOutdated := c.hasOnlyOutdated()
	if hasOnlyOutdated { // lookups are failing
		minPause = tickWithin
	}
	if c.StandsStill() || hasOnlyOutdated {
		maxPause = maxSearchPause
	}

	needsSearch := c.frontier.isStill || hasOnlyOutdated
	if needsSearch && !c.isSearching && c.frontier.search.isDue(now, minPause, maxPause) {
		c.frontier.search.noteTry(now)
		c.isSearching = true
		addresses := c.mayHideBrokers()
		c.work.Go(func() { c.search(addresses) })
	}
}

// mayHideBrokers returns the addresses at which a search is worth its logins, once for each dial. The caller holds c.mu.
func (c *Cluster) mayHideBrokers() (addresses []*broker) {
	var aliases []*broker
	for _, i := range rand.Perm(len(c.brokers)) {
		switch b := c.brokers[i]; {
		case !b.health.connected || b.sighting.isDown:
		case !b.isAdvertised():
			aliases = append(aliases, b)
		case len(addresses) < searchDials: // its name may have moved to a replacement
			addresses = append(addresses, b)
		}
	}

	isUnusual, hasSecondOpinion := c.StandsStill() || c.hasOnlyOutdated(), c.hasSecondOpinion()
	if hasSecondOpinion || !isUnusual && aliases != nil {
		addresses = nil
	}
	for i := 0; i < searchDials && aliases != nil && (isUnusual || !hasSecondOpinion); i++ {
		addresses = append(addresses, aliases[i%len(aliases)])
	}
	return addresses
}

// search opens a connection to each address in turn, until one is better than the open ones.
func (c *Cluster) search(addresses []*broker) {
	if outdated := c.Outdated(); outdated != nil { // an old list may have a broker that has returned since
		_ = c.learnBrokers(c.base, Want{Addr: outdated[rand.IntN(len(outdated))]})
	}
	for _, b := range addresses {
		b.dialer.PreferNext()
		if isBetter, _ := c.visit(b); isBetter { // the pool's own dials report errors
			break
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.isSearching = false
	c.wake()
}

// visit opens a test connection to b. If that shows newer metadata than the pool has been getting, it replaces b's
// connections. Behind a load balancer, only such a connection can reach the other brokers. The error is nil if the address
// leads to our cluster.
func (c *Cluster) visit(b *broker) (isBetter bool, err error) {
	cn, err := c.openTest(b.base, b)
	if err != nil {
		return false, err
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	f, offset := &c.frontier, cn.firstOffset()
	isStuck := f.leader != nil && !f.leader.progress.grows() && (f.leader.progress.hasStood() || f.leader.progress.isBelow(f.floor))
	isAhead := isStuck && offset > f.highest
	isBehind := offset > 0 && offset < f.highest // its list lacks the brokers that have joined since
	contradicts := func(other *conn) bool { return cn.list.omits(other) || other.wasOmitted && !cn.list.equals(other.list) }
	isBetter = isAhead || !isBehind && slices.ContainsFunc(b.conns, contradicts)
	if isBetter {
		c.retireConnections(b)
		c.wake()
	}

	hasRoom := b.open()+b.dialing < c.cfg.MaxConnectionsPerBroker && !b.removed && !c.closed
	if isAhead && hasRoom {
		f.floor = max(f.floor, offset) // the cluster has moved on, although this connection has not shown it yet
		cn.epoch = b.epoch
		c.put(b, cn)
	} else {
		cn.Close()
	}
	return isBetter, nil
}
