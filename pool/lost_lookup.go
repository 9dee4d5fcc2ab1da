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

// UnansweredLookup returns a FindCoordinator request that may still be waiting for ZooKeeper inside a broker (see
// [Lease.ExpectZooKeeper]), or nil. A request qualifies once its caller has given up or its connection has been lost. Such
// a request can make the pool hold back other requests that need ZooKeeper.
//
// Once two or more slow requests have lost their connections, UnansweredLookup stops returning lost requests. Even if the
// last one is harmless, an earlier one may still be blocking a thread, so the pause must continue.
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

// pausesForLookup reports whether the [lane] may be refusing requests, and its last lost request was a FindCoordinator.
// [Cluster.ForgetLookup] can end such a pause early. The caller holds ln.mu.
func (ln *lane) pausesForLookup() bool {
	// A pause longer than firstPause means that an earlier request lost its connection too, and may still block a thread.
	return !ln.lostAt.IsZero() && ln.lostAPI == kafkawire.APIKeyFindCoordinator && ln.pause <= firstPause
}
