package pool

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// A broker that is cut off from the controllers keeps responding, but the other brokers stop listing it. Dials, pings and
// refreshes already give the pool the broker list on each connection, and this file compares those lists. They show a
// cut-off broker sooner than its offset does, and with ZooKeeper they are the only evidence.
//
// The open connection with the newest list is the lister. If it omits a connection that was already open, that one stays
// outdated until its broker shows that it applies metadata. Being listed again is not enough, because a replacement may
// have taken over the address while the connection still leads to the old machine. So the pool then reconnects.

// reconnectPause is how old a connection must be before the pool replaces it to see where its address leads. Without it,
// two brokers that disagree about a third would cause a flood of logins.
const reconnectPause = 20 * time.Second

// noteFirstList records the list of a new connection. An advertised address leads to the same broker as before, so its
// last list shows whether this one has changed. That list also stands in if the dial has read none. A connection
// that looks just like an omitted one counts as omitted too. The caller holds c.mu.
func (c *Cluster) noteFirstList(b *broker, cn *conn) {
	first := cn.list
	if b.newest != nil && b.sighting.list != nil && (first == nil || b.discovered) {
		cn.list = b.newest.list
	}
	cn.wasOmitted = slices.ContainsFunc(b.conns, func(other *conn) bool {
		return other.wasOmitted && other.list.equals(cmp.Or(first, cn.list)) && !other.progress.lags(&cn.progress)
	})
	if first != nil {
		c.noteList(cn, first)
	}
}

// noteList records the broker list that cn has just returned. The caller holds c.mu, and judges the connections afterward.
func (c *Cluster) noteList(cn *conn, list *sharedList) {
	if len(list.list) == 0 { // the broker has just started
		return
	}

	hasChanged := cn.list != nil && !list.equals(cn.list)
	cn.list = list
	cn.listedAt = c.clock.now()
	cn.wasOmitted = cn.wasOmitted && !hasChanged
	if hasChanged || c.hasNewestList(cn) {
		c.lister = cn
	}
}

// hasNewestList reports whether the unchanged list that cn has just returned may replace the lister's. An old list must not
// make the brokers that have joined since look cut off. The caller holds c.mu.
func (c *Cluster) hasNewestList(cn *conn) bool {
	switch {
	case c.lister == nil:
		return !cn.wasOmitted
	case c.lister.progress.lags(&cn.progress):
		return !cn.wasOmitted || cn.progress.grows() && c.lister.progress.hasStood()
	default:
		return !cn.wasOmitted && !cn.progress.lags(&c.lister.progress) && !c.isOmitted(cn)
	}
}

// isOmitted reports whether the lister's list counts against cn. It doesn't if it is older than cn, and cn's offset grows
// although it is lower: the cluster was then recreated. The caller holds c.mu.
func (c *Cluster) isOmitted(cn *conn) bool {
	if c.lister == nil || !c.lister.list.omits(cn) {
		return false
	}
	isYounger := cn.progress.grows() && cn.progress.isBelow(c.lister.progress.offset)
	return c.lister.listedAt >= cn.opened || !isYounger
}

// mayBeReplaced reports whether the pool must reconnect to b, to see where the address leads now. That is so if all its
// connections were omitted and are listed again, and while the bootstrap addresses are mixed. The caller holds c.mu.
func (c *Cluster) mayBeReplaced(b *broker, now instant) bool {
	mustStay := func(cn *conn) bool { return !cn.wasOmitted || c.lister == nil || c.isOmitted(cn) }
	isOldEnough := func(cn *conn) bool { return now.Sub(cn.opened) >= reconnectPause }
	isMixed := c.Mixed() != nil && (c.cfg.BootstrapOnly || c.comparison.problem != nil) // visits end the other cases
	isInDoubt := !slices.ContainsFunc(b.conns, mustStay) || b.bootstrap && isMixed
	return isInDoubt && slices.ContainsFunc(b.conns, isOldEnough)
}

func (s *sharedList) equals(other *sharedList) bool {
	return s == other || other != nil && maps.Equal(s.list, other.list)
}

// omits reports whether s lacks the broker that cn leads to. If no broker advertises cn's address, as with a load balancer,
// that may be any broker in cn's own list. A list that shares no address with cn's describes another listener or cluster.
func (s *sharedList) omits(cn *conn) bool {
	if cn.list == nil || cn.list == s {
		return false
	}
	if addr := strings.ToLower(cn.Addr()); cn.list.list.has(addr) {
		return !s.list.has(addr) && overlap(cn.list.list, s.list)
	}

	for listed := range cn.list.list {
		if !s.list.has(listed) {
			return overlap(cn.list.list, s.list)
		}
	}
	return false
}
