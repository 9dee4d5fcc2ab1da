package pool

import "github.com/coordsvc/coordsvc/kafkawire"

// A SentLookup records the destination and key type of a FindCoordinator request, so that the caller can check why the
// request got no response. The broker may be stuck on ZooKeeper while it creates the internal topic for KeyType, such as
// __consumer_offsets for a group (see [Lease.ExpectZooKeeper]). To find out, the caller asks the broker at Addr whether
// that topic exists.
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

// UnansweredLookup returns a lookup (a FindCoordinator request) that may be stuck in a broker, or nil. A lookup can get
// stuck if the broker tries to create an internal topic while ZooKeeper is down (see [Lease.ExpectZooKeeper]). While it
// may be stuck, the pool holds back other requests that need ZooKeeper. A lookup is reported only after its caller has
// given up or its connection was lost. The pool remembers only the last request that needed ZooKeeper, so after a lost
// connection, the result may instead be a newer lookup, or nil.
//
// If the broker turns out not to be stuck, call [Cluster.ForgetLookup], so that the pool stops holding back requests. If
// several slow requests have lost their connections, UnansweredLookup reports none of them. The pool must then keep
// holding back requests, because any of the lost requests could still be blocking a broker thread.
func (c *Cluster) UnansweredLookup() *SentLookup {
	ln := c.zooKeeper
	ln.mu.Lock()
	defer ln.mu.Unlock()

	if ln.abandon == nil && !ln.isPausedByLostLookup() {
		return nil
	}

	return ln.lookup
}

// ForgetLookup stops the wait for a FindCoordinator request that [Cluster.UnansweredLookup] has reported, and lets other
// ZooKeeper requests through again. The pool holds them back because the FindCoordinator request can block a broker thread
// while the broker creates an internal topic in ZooKeeper. So call ForgetLookup only once the creation is known to be
// over: the broker at lookup.Addr must have confirmed that the internal topic for lookup.KeyType exists.
func (c *Cluster) ForgetLookup(lookup *SentLookup) {
	ln := c.zooKeeper
	ln.mu.Lock()
	defer ln.mu.Unlock()

	switch {
	case lookup == nil, lookup != ln.lookup:
	case ln.abandon != nil:
		ln.removeMarker()
		ln.abandon()
		ln.stopClock()
	case ln.isPausedByLostLookup():
		ln.removeMarker() // so that clearLosses keeps the markers of other processes, whose requests may still be blocked
		ln.clearLosses()
	}
}

// isPausedByLostLookup reports whether [Cluster.ForgetLookup] may end the [lane]'s pause early. It may if the last request
// to lose its connection was a FindCoordinator request, and at most one slow request has lost its connection. The caller
// holds ln.mu.
func (ln *lane) isPausedByLostLookup() bool {
	// After a slow request loses its connection, the lane holds back new requests for ln.pause. That time grows with each
	// loss, so a value above firstPause means that several requests were lost. The pause must then not end early, because
	// an earlier request could still be blocking a broker thread.
	return !ln.lostAt.IsZero() && ln.lostAPI == kafkawire.APIKeyFindCoordinator && ln.pause <= firstPause
}
