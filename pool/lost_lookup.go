package pool

import "github.com/coordsvc/coordsvc/kafkawire"

// A SentLookup records the destination and key type of a FindCoordinator request. Suppose that a lookup for a group gets
// no response. The broker may be stuck on ZooKeeper while creating __consumer_offsets (see [Lease.ExpectZooKeeper]). To
// find out, ask the broker at Addr whether that topic exists. KeyType determines which internal topic to ask about.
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

// UnansweredLookup returns a FindCoordinator request that may be stuck in a broker, or nil. A lookup can get stuck on
// ZooKeeper while the broker creates an internal topic (see [Lease.ExpectZooKeeper]). Meanwhile, the pool holds back other
// requests that need ZooKeeper. UnansweredLookup reports a lookup only once its caller has given up or a connection has
// broken. If the pool has sent another such lookup since the break, the result is the newer one.
//
// If the broker turns out not to be stuck, pass the result to [Cluster.ForgetLookup]. The pool then stops holding back
// requests that need ZooKeeper. This shortcut is unsafe after several slow requests have lost their connections. Each
// could still be blocking a broker thread, and checking one says nothing about the others. So UnansweredLookup doesn't
// report those requests.
func (c *Cluster) UnansweredLookup() *SentLookup {
	ln := c.zooKeeper
	ln.mu.Lock()
	defer ln.mu.Unlock()

	if ln.abandon == nil && !ln.isPausedByLostLookup() {
		return nil
	}

	return ln.lookup
}

// ForgetLookup stops the wait for a FindCoordinator request that [Cluster.UnansweredLookup] has reported. Such a request
// can block a broker thread while the broker creates an internal topic in ZooKeeper. To avoid blocking more threads, the
// pool holds back other ZooKeeper requests. ForgetLookup lets them through again. Call it only after the broker at
// lookup.Addr confirms that the internal topic for lookup.KeyType exists.
func (c *Cluster) ForgetLookup(lookup *SentLookup) {
	ln := c.zooKeeper
	ln.mu.Lock()
	defer ln.mu.Unlock()

	switch {
	case lookup == nil, lookup != ln.lookup:
	case ln.abandon != nil:
		ln.abandon()
		ln.stopClock()
	case ln.isPausedByLostLookup():
		ln.clearLosses()
	}
}

// isPausedByLostLookup reports whether the lane's pause is due to a FindCoordinator request. A [lane] pauses (refuses
// requests) after a request loses its connection, because that request may still be blocking a broker thread.
// [Cluster.ForgetLookup] may end the pause early only if the result is true. The caller holds ln.mu.
func (ln *lane) isPausedByLostLookup() bool {
	// ln.pause grows each time a slow request loses its connection, so a value above firstPause means that several were
	// lost. The pause must then run its course, because an earlier request could still be blocking a broker thread.
	return !ln.lostAt.IsZero() && ln.lostAPI == kafkawire.APIKeyFindCoordinator && ln.pause <= firstPause
}
