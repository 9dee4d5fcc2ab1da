package pool

import "github.com/coordsvc/coordsvc/kafkawire"

// A SentLookup describes a FindCoordinator request that may be waiting for ZooKeeper, see [Lease.ExpectZooKeeper].
type SentLookup struct {
	// Addr is the address of the broker that received the request.
	Addr    string
	KeyType kafkawire.KeyType
}

// lookupOf describes a FindCoordinator request on the lease. It returns nil for any other request.
func lookupOf(l *Lease, req kafkawire.Request) *SentLookup {
	find, ok := req.(*kafkawire.FindCoordinatorRequest)
	if !ok {
		return nil
	}

	return &SentLookup{Addr: l.Addr(), KeyType: find.KeyType}
}

// UnansweredLookup returns the lookup that got no response, and so makes the pool hold back all requests that need
// ZooKeeper. It returns nil if there is no such lookup.
func (c *Cluster) UnansweredLookup() *SentLookup {
	ln := c.zooKeeper
	ln.mu.Lock()
	defer ln.mu.Unlock()

	if ln.abandon == nil && !ln.pausesForLookup() {
		return nil
	}

	return ln.lookup
}

// ForgetLookup makes the pool stop holding back requests because of a lookup that [Cluster.UnansweredLookup] returned.
// Call it only if the broker that received the lookup reports that the internal topic exists. That proves that the
// lookup is not blocking a thread while it waits to create the topic.
func (c *Cluster) ForgetLookup(lookup *SentLookup) {
	ln := c.zooKeeper
	ln.mu.Lock()
	defer ln.mu.Unlock()

	switch {
	case lookup == nil, lookup != ln.lookup:
	case ln.abandon != nil:
		ln.abandon()
		ln.stopClock()
	case ln.pausesForLookup():
		ln.clearLosses()
	}
}

// pausesForLookup reports whether the lane is paused only because a lookup lost its connection. It is false once
// repeated losses have made the pause longer than firstPause. The caller holds ln.mu.
func (ln *lane) pausesForLookup() bool {
	return !ln.lostAt.IsZero() && ln.lostAPI == kafkawire.APIKeyFindCoordinator && ln.pause <= firstPause
}
