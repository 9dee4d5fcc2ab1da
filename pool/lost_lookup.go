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

// UnansweredLookup returns the FindCoordinator request that may be holding up the pool's ZooKeeper requests, or nil.
// FindCoordinator can wait for ZooKeeper while the broker creates an internal topic (see [Lease.ExpectZooKeeper]). It is
// reported here only after its caller has given up or its connection has been lost.
//
// The result is meant for [Cluster.ForgetLookup], which lets ZooKeeper requests resume. If several slow requests have lost
// their connections, resuming is unsafe, because any of them may still be blocking a broker thread. In that case,
// UnansweredLookup returns none of the lost requests.
func (c *Cluster) UnansweredLookup() *SentLookup {
	ln := c.zooKeeper
	ln.mu.Lock()
	defer ln.mu.Unlock()

	if ln.abandon == nil && !ln.pausesForLookup() {
		return nil
	}

	return ln.lookup
}

// ForgetLookup makes the pool stop waiting for a request from [Cluster.UnansweredLookup], so that ZooKeeper requests can
// resume. Call it only after the broker at lookup.Addr reports that the internal topic for lookup.KeyType exists. Until
// then, the FindCoordinator request may be blocking a broker thread while the topic is being created.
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

// pausesForLookup reports whether the [lane] may be refusing new requests because a FindCoordinator request lost its
// connection. If so, [Cluster.ForgetLookup] can end the refusal early. The caller holds ln.mu.
func (ln *lane) pausesForLookup() bool {
	// End the pause early only if at most one slow request has lost its connection. With several, an earlier one could still
	// be blocking a broker thread. Each such loss makes the pause longer, so a pause above firstPause means several losses.
	return !ln.lostAt.IsZero() && ln.lostAPI == kafkawire.APIKeyFindCoordinator && ln.pause <= firstPause
}
