package pool

import "github.com/coordsvc/coordsvc/kafkawire"

// A SentLookup is a FindCoordinator request that was sent after [Lease.ExpectZooKeeper].
type SentLookup struct {
	// Addr is the address of the broker that received the request.
	Addr    string
	KeyType kafkawire.KeyType
}

// lookupOf returns nil for a request that is not a lookup.
func lookupOf(l *Lease, req kafkawire.Request) *SentLookup {
	find, ok := req.(*kafkawire.FindCoordinatorRequest)
	if !ok {
		return nil
	}

	return &SentLookup{Addr: l.Addr(), KeyType: find.KeyType}
}

// UnansweredLookup returns the lookup for which the pool is holding back the requests that need ZooKeeper, or nil.
func (c *Cluster) UnansweredLookup() *SentLookup {
	ln := c.zooKeeper
	ln.mu.Lock()
	defer ln.mu.Unlock()

	if ln.abandon == nil && !ln.pausesForLookup() {
		return nil
	}

	return ln.lookup
}

// ForgetLookup stops holding back requests for a result of [Cluster.UnansweredLookup]. Call it only if the broker that
// received the lookup shows its internal topic, which proves that the lookup is not blocking a thread.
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

// pausesForLookup reports whether a lookup has lost its connection, and no earlier loss has added to the pause. The
// caller holds ln.mu.
func (ln *lane) pausesForLookup() bool {
	return !ln.lostAt.IsZero() && ln.lostAPI == kafkawire.APIKeyFindCoordinator && ln.pause <= firstPause
}
