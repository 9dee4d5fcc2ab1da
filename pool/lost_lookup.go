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

// UnansweredLookup returns the lookup that is making the pool hold back requests that need ZooKeeper, or nil. The pool
// does that when a lookup got no response, because the lookup may be blocking a broker thread while it waits for
// ZooKeeper.
func (c *Cluster) UnansweredLookup() *SentLookup {
	ln := c.zooKeeper
	ln.mu.Lock()
	defer ln.mu.Unlock()

	if ln.abandon == nil && !ln.pausesForLookup() {
		return nil
	}

	return ln.lookup
}

// ForgetLookup lets requests that need ZooKeeper resume, if lookup is what holds them back. The argument comes from
// [Cluster.UnansweredLookup]. A lookup blocks a thread only while it waits to create its internal topic, such as
// __consumer_offsets. So call ForgetLookup only if the broker that received the lookup reports that this topic exists.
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

// pausesForLookup reports whether the last request to lose its connection in this lane was a lookup, so that the lane
// may be refusing requests because of it. It is false once repeated losses have made the pause longer than firstPause.
// The caller holds ln.mu.
func (ln *lane) pausesForLookup() bool {
	return !ln.lostAt.IsZero() && ln.lostAPI == kafkawire.APIKeyFindCoordinator && ln.pause <= firstPause
}
