package pool

import (
	"maps"
	"strings"
	"time"
)

// This file detects brokers that are cut off from the controllers. Such a broker keeps responding, but returns
// coordinators from outdated metadata. Its responses look normal, but the other brokers stop listing it. Pings and Metadata
// refreshes already give the pool each broker's list of brokers. The pool compares those lists, and prefers brokers that
// are not cut off (see [Cluster.rank]).
//
// A bootstrap address may be a load balancer, which could lead to any broker in the list that it last returned. If the
// other brokers stop listing even one of those brokers, the pool marks the address as cut off. The missing broker may
// simply have stopped, so the pool keeps pinging the address for a newer list, until the mark is cleared or a dial fails
// (see [Cluster.keepsWarm]). If the pool has no other address to compare with, see evidence_search.go and
// [Cluster.checkVisited].

// reconnectPause is the minimum time between two occasions on which [Cluster.setCutOff] closes a broker's connections.
// Without it, a mark that comes and goes would cause a flood of logins.
const reconnectPause = 20 * time.Second

// membership is what the pool knows about whether a broker is still in touch with its cluster. [Cluster.mu] guards it,
// and only this file sets its fields.
//
// If Kafka lists a cut-off broker's address again, the address may belong to a replacement, while the open connections
// still lead to the old machine. So the pool trusts the broker again only after it has closed those connections.
//
//	standing         what happens                                                              next standing
//	---------------  ------------------------------------------------------------------------  ---------------
//	any              another broker's list omits it, and overlaps its own list                 cut off
//	cut off          a trusted broker lists it, or the broker that last omitted it does        may be replaced
//	cut off          its own list changes, which shows that it still gets updates (*)          may be replaced
//	cut off          it responds or is listed after a dial failed with no connection open (*)  may be replaced
//	may be replaced  the pool closes its connections: at once if reconnectAfter has            trusted
//	                   passed, and otherwise at the first list after that time
//
// Only [Cluster.setCutOff] changes the standing. The rows with a (*) begin with [membership.dropEvidence].
//
// A broker starts as trusted. The list of a broker that is stale or not trusted says nothing about the other brokers,
// unless that list has just changed. Once the pool has forgotten a broker's own list, no list counts as omitting it.
type membership struct {
	standing       standing
	reconnectAfter instant // when the pool may close the connections again, see reconnectPause

	lastBrokerList brokerList  // the brokers in this broker's latest Metadata response
	agreesWith     *sharedList // lastBrokerList, but comparable by pointer; nil if it lacks the broker's own address
	peerList       peerList    // another broker's list; the broker is cut off if that list omits it
}

// A standing is one of the states in the table at [membership].
type standing uint8

const (
	trusted standing = iota
	cutOff
	mayBeReplaced
)

// A peerList is a second opinion on whether a broker is still in the cluster. For example, the peerList for broker 1 may
// hold the broker list that broker 2 returned. If that list omits broker 1, then broker 1 may be cut off.
type peerList struct {
	broker *broker // the broker that returned the list
	list   brokerList
}

func (m *membership) isCutOff() bool { return m.standing == cutOff }

func (m *membership) isTrusted() bool { return m.standing == trusted }

// ownList returns the brokers in this broker's latest Metadata response, or nil if the pool has none.
func (m *membership) ownList() brokerList { return m.lastBrokerList }

// noteOwnList records the list that the broker at addr has just returned, and reports whether it differs from the last.
func (m *membership) noteOwnList(addr string, shared *sharedList) (hasChanged bool) {
	hasChanged = m.agreesWith != shared && !maps.Equal(shared.list, m.lastBrokerList)
	if hasChanged && m.lastBrokerList != nil { // the broker still gets updates, so it is not cut off
		m.dropEvidence()
	}

	m.lastBrokerList = shared.list
	m.agreesWith = nil
	if shared.list.has(strings.ToLower(addr)) {
		m.agreesWith = shared
	}
	return hasChanged
}

// forgetOwnList drops the broker's list, because the pool has found that it is outdated.
func (m *membership) forgetOwnList() {
	m.lastBrokerList = nil
	m.agreesWith = nil
}

// dropEvidence forgets the list that omits the broker. The broker stays cut off until the pool gets the next list.
func (m *membership) dropEvidence() { m.peerList = peerList{} }

// noteList records the broker list that a broker has just returned. It then works out again which brokers are cut off,
// that is, missing from another broker's list. The caller holds c.mu.
func (c *Cluster) noteList(from *broker, shared *sharedList) {
	if len(shared.list) == 0 { // the broker has just started
		return
	}

	hasChanged := from.membership.noteOwnList(from.addr, shared)
	c.setCutOff(from, from.isOmittedFrom(from.membership.peerList.list))

	hasOldMetadata := !from.membership.isTrusted() || from.freshness == outdated
	if hasChanged || !hasOldMetadata { // an old list must not make newer brokers look cut off
		c.notePeerList(from, shared)
	}
	c.judge()
	c.serveQueue()
}

// notePeerList applies the list that one broker has returned to all other brokers. The caller holds c.mu.
func (c *Cluster) notePeerList(from *broker, shared *sharedList) {
	for _, b := range c.brokers {
		m := &b.membership
		agrees := m.agreesWith == shared // the usual case, in which the lists need not be compared
		isSeparate := !agrees && m.lastBrokerList != nil && !overlap(m.lastBrokerList, shared.list)
		if b == from || isSeparate { // address_mixed.go handles separate clusters
			continue
		}

		omitted := !agrees && b.isOmittedFrom(shared.list)
		mayClear := from.membership.isTrusted() || m.peerList.broker == nil || m.peerList.broker == from
		if omitted || mayClear {
			m.peerList = peerList{from, shared.list}
			c.setCutOff(b, omitted)
		}
	}
}

// setCutOff marks b as cut off, or ends the mark, as the table at [membership] shows. The caller holds c.mu.
func (c *Cluster) setCutOff(b *broker, isOmitted bool) {
	switch m := &b.membership; {
	case isOmitted:
		m.standing = cutOff
	case m.isTrusted():
	case c.clock.now() < m.reconnectAfter:
		m.standing = mayBeReplaced
	default:
		m.standing = trusted
		m.reconnectAfter = c.clock.now().Add(reconnectPause)
		c.retireConnections(b)
		c.wake()
	}
}

// isOmittedFrom reports whether b is missing from otherList, the broker list that another broker has returned.
//
// Suppose that b is a load balancer's address, and its own Metadata response listed brokers 1, 2 and 3. b may lead to any
// of them. So b counts as missing if otherList lacks even one of the three.
func (b *broker) isOmittedFrom(otherList brokerList) bool {
	ownList := b.membership.ownList()

	// If otherList shares no address with the list that b returned, it describes another listener or cluster, and says
	// nothing about b.
	if !overlap(ownList, otherList) {
		return false
	}
	addr := strings.ToLower(b.addr)
	if b.discovered || ownList.has(addr) {
		return !otherList.has(addr)
	}

	// No broker advertises this bootstrap address, so it could lead to any broker in the last Metadata response from it.
	for listed := range ownList {
		if !otherList.has(listed) {
			return true
		}
	}
	return false
}
