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

// UnansweredLookup returns the FindCoordinator request that may be blocking a broker thread, or nil if there is none. The
// request was sent after [Lease.ExpectZooKeeper], and then its sender gave up or its connection was lost. Meanwhile, the
// pool may pause other requests that need ZooKeeper.
//
// A request whose connection was lost is no longer returned once repeated losses have lengthened the pause.
func (c *Cluster) UnansweredLookup() *SentLookup {
	ln := c.zooKeeper
	ln.mu.Lock()
	defer ln.mu.Unlock()

	if ln.abandon == nil && !ln.pausesForLookup() {
		return nil
	}

	return ln.lookup
}

// ForgetLookup ends the pause that a lookup from [Cluster.UnansweredLookup] has caused, so that requests
// that need ZooKeeper can resume. Call it only if the broker at lookup.Addr reports that the internal topic
// for lookup.KeyType exists. The lookup is then harmless, because FindCoordinator blocks a broker thread
// only while that topic is being created.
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

// pausesForLookup reports whether the last request that lost its connection in this [lane] was a FindCoordinator. Such a
// loss can make the lane refuse requests for a while. The result is false if repeated losses have extended that pause
// beyond firstPause. The caller holds ln.mu.
func (ln *lane) pausesForLookup() bool {
	return !ln.lostAt.IsZero() && ln.lostAPI == kafkawire.APIKeyFindCoordinator && ln.pause <= firstPause
}
