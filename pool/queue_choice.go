package pool

import "slices"

// This file chooses the broker whose connection a caller gets, and the broker to dial.

// The ranks order the brokers from best to worst. Among the connected brokers that suit a caller's [Want], the pool uses
// only those with the best rank. If their connections are all busy, the caller waits rather than getting a worse broker.
const (
	rankServing              = iota // Metadata lists the broker, or no broker has been discovered
	rankAlias                       // a bootstrap address that Metadata does not list, while too few discovered brokers work
	rankBehind                      // another broker has applied a few more metadata records, see evidence.go
	rankCallerAvoids                // the caller has asked to avoid the broker, in [Want.Avoid]
	rankFallback                    // a bootstrap address that Metadata does not list, while enough discovered brokers work
	rankCallerAvoidsFallback        // two of these apply: a fallback address, avoided by the caller, behind
	rankOutdated                    // the broker still responds, but it is cut off or stale
	rankAvoided                     // the pool itself avoids the broker, see [health.avoid]
	rankCallerAvoidsOutdated        // an outdated broker that the caller has also asked to avoid
	rankFarBehind                   // another broker has applied many more records, but nothing proves yet that this one is outdated
	rankNone                        // worse than any broker; a search starts with this rank
)

func (c *Cluster) rank(b *broker, want *Want, now instant) int {
	callerAvoids := slices.Contains(want.Avoid, b.addr)
	isOutdated := b.freshness == outdated
	isUnlisted := c.discovered > 0 && !b.discovered
	isFallback := isUnlisted && !c.onBootstrap()
	switch {
	case callerAvoids && isOutdated:
		return rankCallerAvoidsOutdated
	case b.freshness == farBehind:
		return rankFarBehind
	case b.health.avoid(now):
		return rankAvoided
	case isOutdated:
		return rankOutdated
	case b.freshness == behind && !callerAvoids && !isFallback:
		return rankBehind
	case b.freshness == behind || callerAvoids && isFallback:
		return rankCallerAvoidsFallback
	case callerAvoids:
		return rankCallerAvoids
	case isFallback:
		return rankFallback
	case isUnlisted:
		return rankAlias
	default:
		return rankServing
	}
}

// nextIdle chooses the broker whose idle connection a caller should get, or returns nil if the caller must
// wait. Among the connected brokers that suit want, it considers only those with the best rank (see
// [Cluster.rank]). The caller holds c.mu.
func (c *Cluster) nextIdle(want *Want, now instant) *broker {
	c.rotation++
	var next *broker
	best := rankNone
	brokers := c.candidates(want)
	for i := range brokers {
		b := brokers[(c.rotation+i)%len(brokers)]
		if b.open() == 0 || !want.accepts(b) {
			continue
		}
		rank := c.rank(b, want, now)

		// A lower rank is better (see [Cluster.rank]), and only the best brokers may serve the caller. So when
		// the loop finds a better rank, it discards the broker chosen so far. If no broker of that rank has an
		// idle connection, the caller waits.
		if rank < best {
			best, next = rank, nil
		}

		isCandidate := rank == best && b.idle > 0 && !c.isAtYieldingLimit(want, b)
		if isCandidate && (next == nil || want.prefers(b, next, b.cost() < next.cost())) {
			next = b
		}
	}
	return next
}

// nextDial returns the broker to dial for a waiter, or nil. The caller holds c.mu.
func (c *Cluster) nextDial(want *Want, now instant) *broker {
	connectedRank := rankNone // the best rank among the brokers that have an open connection
	brokers := c.candidates(want)
	for _, b := range brokers {
		if b.open() > 0 && want.accepts(b) {
			connectedRank = min(connectedRank, c.rank(b, want, now))
		}
	}

	var next *broker
	best := rankNone
	c.rotation++
	for i := range brokers {
		b := brokers[(c.rotation+i)%len(brokers)]
		if !want.accepts(b) || !c.mayDial(b, now) {
			continue
		}
		rank := c.rank(b, want, now)
		if rank > connectedRank {
			continue
		}
		if rank < best || rank == best && want.prefers(b, next, b.open()+b.dialing < next.open()+next.dialing) {
			best, next = rank, b
		}
	}
	return next
}

// mayDial reports whether a new dial to b may start now. It enforces MaxConnectionsPerBroker and the backoff
// after failed dials.
//
// A dial can take a long time if b is down or hung. Starting more dials would then only add to the stuck ones. So while a
// dial to b is in progress, another may start only in the cases below.
func (c *Cluster) mayDial(b *broker, now instant) bool {
	const few = 3

	hasRoom := b.open()+b.dialing < c.cfg.MaxConnectionsPerBroker
	switch {
	case !hasRoom || !b.health.mayDial(now):
		return false
	case b.dialing == 0:
		return true
	case b.open() > 0:
		return b.slowDials == 0
	default:
		// No connection is open yet. Allow an extra dial if all dials in progress are slow, but the address has
		// responded recently. The address may be a load balancer with one hung broker behind it, and the extra
		// dial may reach a healthy one.
		allAreSlow := b.slowDials == b.dialing

		// With SASL, allow no extra dial. The broker may just be slow to check the password, and another dial would be another
		// login attempt.
		return allAreSlow && b.dialing < few && b.dialer.SpokeRecently() && c.cfg.SASL == nil
	}
}

func (c *Cluster) canBeServed(want *Want, now instant) bool {
	for _, b := range c.candidates(want) {
		if want.accepts(b) && (b.open() > 0 || b.dialing > 0 || c.mayDial(b, now)) {
			return true
		}
	}
	return false
}
