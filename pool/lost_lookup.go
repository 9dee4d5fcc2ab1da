package pool

import "github.com/coordsvc/coordsvc/kafkawire"

// A SentLookup describes a FindCoordinator request that may be blocked while the broker creates an internal topic in
// ZooKeeper. See [Lease.ExpectZooKeeper].
type SentLookup struct {
	// Addr is the address of the broker that received the request.
	Addr    string
	KeyType kafkawire.KeyType
}

// lookupOf returns the SentLookup for req, which is about to be sent on l. It returns nil unless req is a FindCoordinator
// request.
func lookupOf(l *Lease, req kafkawire.Request) *SentLookup {
	find, ok := req.(*kafkawire.FindCoordinatorRequest)
	if !ok {
		return nil
	}

	return &SentLookup{Addr: l.Addr(), KeyType: find.KeyType}
}

// UnansweredLookup returns a FindCoordinator request that may be blocking a broker thread, or nil if there is none. This
// is a request that was sent after [Lease.ExpectZooKeeper], and whose sender gave up or whose connection was lost. The
// pool may pause all other requests that need ZooKeeper because of it. If the pool has extended that pause after repeated
// connection losses, UnansweredLookup doesn't return the lost request.
func (c *Cluster) UnansweredLookup() *SentLookup {
	ln := c.zooKeeper
	ln.mu.Lock()
	defer ln.mu.Unlock()

	if ln.abandon == nil && !ln.pausesForLookup() {
		return nil
	}

	return ln.lookup
}

// ForgetLookup tells the pool that a request from [Cluster.UnansweredLookup] is not blocking a broker thread, so requests
// that need ZooKeeper may resume. Call it only if the broker at lookup.Addr reports that the internal topic for
// lookup.KeyType exists. That is enough, because FindCoordinator blocks a thread only while the broker creates this topic.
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

// pausesForLookup reports whether the lane's last lost request was a FindCoordinator, which could be why the lane is
// refusing requests. It returns false once repeated connection losses have made the pause longer than firstPause. The
// caller holds ln.mu.
func (ln *lane) pausesForLookup() bool {
	return !ln.lostAt.IsZero() && ln.lostAPI == kafkawire.APIKeyFindCoordinator && ln.pause <= firstPause
}
