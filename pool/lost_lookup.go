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
// Passing the result to [Cluster.ForgetLookup] lets ZooKeeper requests resume. That is unsafe once several slow requests
// have lost their connections, because an earlier one may still be blocking a broker thread. So UnansweredLookup then
// reports no request whose connection was lost.
func (c *Cluster) UnansweredLookup() *SentLookup {
	ln := c.zooKeeper
	ln.mu.Lock()
	defer ln.mu.Unlock()

	if ln.abandon == nil && !ln.pausesForLookup() {
		return nil
	}

	return ln.lookup
}

// ForgetLookup declares a request from [Cluster.UnansweredLookup] harmless, so the pool can send ZooKeeper requests again.
// FindCoordinator blocks a broker thread only while an internal topic is being created. So call ForgetLookup only after
// the broker at lookup.Addr reports that the topic for lookup.KeyType exists.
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
	// The pause grows with each slow request that loses its connection, so firstPause or less means at most one such
	// request. With several, an earlier one could still be blocking a broker thread, and the pause must continue.
	return !ln.lostAt.IsZero() && ln.lostAPI == kafkawire.APIKeyFindCoordinator && ln.pause <= firstPause
}
