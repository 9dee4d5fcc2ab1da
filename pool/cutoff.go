package pool

import (
	"maps"
	"slices"
	"strings"
)

// A broker that is cut off from the controllers keeps answering from old Metadata, so it names old coordinators.
// Nothing in its own responses shows this, but the other brokers stop listing it. So the pool compares the lists that
// its pings and refreshes return anyway, and uses such a broker only if no other one is healthy.
//
// A bootstrap address can also look cut off merely because its list is from before a broker left. So the pool pings
// such an address until the lists agree again, or until a dial fails (see [Cluster.keepsWarm]).

// A peerList is a list of brokers, and the broker that returned it.
type peerList struct {
	broker *broker
	list   brokerList
}

// CutOff returns the addresses of the brokers that another broker no longer lists, although they still respond. Their
// Metadata is probably out of date. It takes no lock and sends no request. The caller must not change the result.
func (c *Cluster) CutOff() []string {
	if addrs := c.cutOff.Load(); addrs != nil {
		return *addrs
	}
	return nil
}

// noteList records the list that a broker has just returned, and decides again who is cut off. c.mu is held.
func (c *Cluster) noteList(from *broker, shared *sharedList) {
	list := shared.list
	if len(list) == 0 { // the broker has just started
		return
	}

	unchanged := from.agreesWith == shared || maps.Equal(list, from.listed)
	if from.listed != nil && !unchanged { // its list has changed, so it still gets updates and is not cut off
		from.peerList = peerList{}
	}
	from.listed = list
	from.agreesWith = nil
	if list.has(strings.ToLower(from.addr)) {
		from.agreesWith = shared
	}

	from.cutOff = from.isOmittedFrom(from.peerList.list)
	if from.cutOff && unchanged { // its old list must not count against brokers that have joined since
		c.publishCutOff()
		return
	}
	for _, b := range c.brokers {
		agrees := b.agreesWith == shared // the usual case, which needs no look at the lists
		isSeparate := !agrees && b.listed != nil && !overlap(b.listed, list)
		if b == from || isSeparate { // address_mixed.go handles separate clusters
			continue
		}
		omitted := !agrees && b.isOmittedFrom(list)
		mayVouch := !from.cutOff || b.peerList.broker == nil || b.peerList.broker == from
		if omitted || mayVouch {
			b.peerList = peerList{from, list}
			b.cutOff = omitted
		}
	}
	c.publishCutOff()
}

// isOmittedFrom reports whether another broker's list leaves out b. If no broker advertises the address of b, that
// address may lead to any broker in b's own list. Then b counts as omitted if any of those brokers is missing.
func (b *broker) isOmittedFrom(list brokerList) bool {
	if !overlap(b.listed, list) {
		return false
	}
	own := strings.ToLower(b.addr)
	if b.discovered || b.listed.has(own) {
		return !list.has(own)
	}
	for addr := range b.listed {
		if !list.has(addr) {
			return true
		}
	}
	return false
}

// publishCutOff updates the result of [Cluster.CutOff]. c.mu is held.
func (c *Cluster) publishCutOff() {
	var addrs []string
	for _, b := range c.brokers {
		if b.cutOff && c.keepsWarm(b) {
			addrs = append(addrs, b.addr)
		}
	}
	if !slices.Equal(addrs, c.CutOff()) {
		c.cutOff.Store(&addrs)
		c.serveQueue()
	}
}
