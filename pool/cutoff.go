package pool

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// This file detects brokers that are cut off from the controllers. Such a broker keeps responding, but returns outdated
// coordinators from stale metadata. Its responses look normal, but the other brokers stop listing it. Pings and Metadata
// refreshes already give the pool each broker's list of brokers. The pool compares those lists, and prefers brokers that
// are not cut off (see [Cluster.rank]).
//
// A bootstrap address may be a load balancer, which could lead to any broker in the list that it last returned. If the
// other brokers stop listing even one of those brokers, the pool marks the address as cut off. The missing broker may
// simply have stopped, so the pool keeps pinging the address for a newer list, until the mark is cleared or a dial fails
// (see [Cluster.keepsWarm]). If the pool has no other address to compare with, see [Cluster.checkVisited].

// reconnectPause is the minimum time between two occasions on which [Cluster.setCutOff] closes a broker's connections.
const reconnectPause = 20 * time.Second

// A peerList is a second opinion on whether a broker is still in the cluster. For example, the peerList for broker 1 may
// hold the broker list that broker 2 returned. If that list omits broker 1, then broker 1 may be cut off.
type peerList struct {
	broker *broker // the broker that returned the list
	list   brokerList
}

// CutOff returns the addresses of brokers that still respond, but from outdated metadata. Either such a broker is missing
// from another broker's Metadata, and has probably lost contact with the controllers, or it has stopped applying metadata.
// CutOff takes no lock and sends no request. The caller must not change the result.
func (c *Cluster) CutOff() []string {
	if addrs := c.cutOff.Load(); addrs != nil {
		return *addrs
	}
	return nil
}

// noteList records the broker list that a broker has just returned. It then works out again which brokers are cut off,
// that is, missing from another broker's list. The caller holds c.mu.
func (c *Cluster) noteList(from *broker, shared *sharedList) {
	list := shared.list
	if len(list) == 0 { // the broker has just started
		return
	}

	unchanged := from.agreesWith == shared || maps.Equal(list, from.lastBrokerList)
	if from.lastBrokerList != nil && !unchanged { // a broker whose list changes still gets updates, so it is not cut off
		from.peerList = peerList{}
	}
	from.lastBrokerList = list
	from.agreesWith = nil
	if list.has(strings.ToLower(from.addr)) {
		from.agreesWith = shared
	}

	c.setCutOff(from, from.isOmittedFrom(from.peerList.list))
	hasOldMetadata := from.mayBeReplaced || from.progress.stale // mayBeReplaced is also set while it is cut off
	if hasOldMetadata && unchanged {                            // a stale list must not make newer brokers look cut off
		c.publishCutOff()
		return
	}

	for _, b := range c.brokers {
		agrees := b.agreesWith == shared // the usual case, in which the lists need not be compared
		isSeparate := !agrees && b.lastBrokerList != nil && !overlap(b.lastBrokerList, list)
		if b == from || isSeparate { // address_mixed.go handles separate clusters
			continue
		}
		omitted := !agrees && b.isOmittedFrom(list)
		mayClear := !from.mayBeReplaced || b.peerList.broker == nil || b.peerList.broker == from
		if omitted || mayClear {
			b.peerList = peerList{from, list}
			c.setCutOff(b, omitted)
		}
	}
	c.publishCutOff()
}

// setCutOff marks b as cut off, or ends the mark. If Kafka lists the address again, it may belong to a replacement, while
// the open connections still lead to the old machine. So setCutOff closes them. If it has done so recently, it leaves that
// to a later call, because a mark that comes and goes would otherwise cause a flood of logins. The caller holds c.mu.
func (c *Cluster) setCutOff(b *broker, cutOff bool) {
	b.cutOff = cutOff
	if cutOff {
		b.mayBeReplaced = true
		return
	}

	if b.mayBeReplaced && c.clock.now() >= b.reconnectAfter {
		b.mayBeReplaced = false
		b.reconnectAfter = c.clock.now() + int64(reconnectPause)
		c.retireConnections(b)
		c.wake()
	}
}

// isOmittedFrom reports whether b is missing from otherList, the broker list that another broker has returned.
//
// Suppose that b is a load balancer's address, and its own Metadata response listed brokers 1, 2 and 3. b may lead to any
// of them. So b counts as missing if otherList lacks even one of the three.
func (b *broker) isOmittedFrom(otherList brokerList) bool {
	// If otherList shares no address with the list that b returned, it describes another listener or cluster, and says
	// nothing about b.
	if !overlap(b.lastBrokerList, otherList) {
		return false
	}
	own := strings.ToLower(b.addr)
	if b.discovered || b.lastBrokerList.has(own) {
		return !otherList.has(own)
	}

	// No broker advertises this bootstrap address, so it could lead to any broker in the last Metadata response from it.
	for addr := range b.lastBrokerList {
		if !otherList.has(addr) {
			return true
		}
	}
	return false
}

// publishCutOff updates the result of [Cluster.CutOff]. The caller holds c.mu.
func (c *Cluster) publishCutOff() {
	c.hasStaleBroker = slices.ContainsFunc(c.brokers, func(b *broker) bool { return b.discovered && b.progress.stale })

	var addrs []string
	for _, b := range c.brokers {
		if b.cutOff && c.keepsWarm(b) || c.mayBeStale(b) {
			addrs = append(addrs, b.addr)
		}
	}
	if !slices.Equal(addrs, c.CutOff()) {
		c.cutOff.Store(&addrs)
		c.serveQueue()
	}
}
