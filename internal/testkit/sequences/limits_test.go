package sequences

import (
	"slices"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/internal/testkit/routes"
	"github.com/coordsvc/coordsvc/service"
)

// unluckyDials is how many connections in a row must lead to a faulty broker before a search may give up.
const unluckyDials = 4

// A limit excuses violations that no client can avoid. Don't add one just to make a seed pass: first show that the
// brokers' responses would be the same in a world in which coordsvc is right.
type limit struct {
	reason    string
	allows    []violation
	appliesTo func(*trial, finding) bool
}

var limits = []limit{
	{
		reason:    "ZooKeeper has no offsets, and the broker lists don't give this broker away",
		allows:    []violation{oldCoordinator},
		appliesTo: needsOffsetsWithZooKeeper,
	},
	{
		reason:    "the load balancer has just chosen a frozen broker",
		allows:    []violation{failedLookup, worseThanNew, missedMixed},
		appliesTo: hasMetFrozenBroker,
	},
	{
		reason:    "the load balancer keeps choosing a faulty broker",
		allows:    []violation{failedLookup, oldCoordinator, needlessWarning},
		appliesTo: hasHadBadLuck,
	},
	{
		reason:    "unless the service has seen idle records, nothing suggests that a new connection would find a broker that is ahead",
		allows:    []violation{oldCoordinator},
		appliesTo: hasNoReasonToSearch,
	},
	{
		reason:    "behind a load balancer, a lower offset that stands still looks like a stale broker",
		allows:    []violation{failedLookup},
		appliesTo: looksStaleAfterGoingBack,
	},
	{
		reason:    "the call ended before a new connection could show that its lower offset grows",
		allows:    []violation{falseOutdated},
		appliesTo: endedRightAfterADial,
	},
	{
		reason:    "changes that began with the cluster and never paused look like idle records",
		allows:    []violation{needlessWarning},
		appliesTo: hasMimickedIdleRecords,
	},
}

// excuseFor returns the reason of a limit that allows f, or "". The caller holds [world.mu].
func (r *trial) excuseFor(f finding) string {
	for _, l := range limits {
		if slices.Contains(l.allows, f.violation) && l.appliesTo(r, f) {
			return l.reason
		}
	}
	return ""
}

// healthyPaths returns the paths to the healthy brokers. For a finding about a result, only its own cluster counts.
func (r *trial) healthyPaths(f finding) []path {
	return filter(r.situationOf(f.call.process).paths, func(p path) bool {
		isSameCluster := f.source == nil || f.source.link.machine.cluster == p.machine.cluster
		return isSameCluster && p.isHealthy()
	})
}

// hidesHealthyBrokers reports whether the process knows no address that leads only to a healthy broker. They are all behind
// the load balancer, or listed only by brokers behind it, or the process is still connected to the machine that they replaced.
func (r *trial) hidesHealthyBrokers(f finding) bool {
	used := keptPaths(f.call.process, f.call.began)
	if f.source != nil {
		used = append(used, path{addr: f.source.link.addr, machine: f.source.link.machine})
	}
	known := slices.Concat(r.pathsAt(r.bootstrapAddrs()), r.discoveredFrom(used))

	for _, healthy := range r.healthyPaths(f) {
		leadsToOldMachine := func(p path) bool { return p.addr == healthy.addr && p.machine != healthy.machine }
		isKnown := slices.Contains(known, healthy) || len(used) == 0
		if isKnown && healthy.addr != routes.BalancerAddr && !slices.ContainsFunc(used, leadsToOldMachine) {
			return false
		}
	}
	return true
}

func needsOffsetsWithZooKeeper(r *trial, f finding) bool {
	from := f.source.link.machine
	listsIt := func(m *machine) bool { return m.sendsHeartbeats() && slices.Contains(m.view().brokers, from.node) }
	isStillListed := slices.ContainsFunc(from.cluster.machines, listsIt) // even if only a stale broker lists it
	return r.release == withZooKeeper && (isStillListed || r.hidesHealthyBrokers(f))
}

func hasMetFrozenBroker(r *trial, f finding) bool {
	const requestTimeouts = 20 * time.Second // one for the handshake, and a margin for the pause after it
	isFrozen := func(l *link) bool { return l.machine.condition == frozen }
	needsBalancer := f.violation == missedMixed || r.hidesHealthyBrokers(f)
	return needsBalancer && slices.ContainsFunc(balancedLinks(f.call, requestTimeouts), isFrozen)
}

func hasHadBadLuck(r *trial, f finding) bool {
	inARow := 0
	for _, l := range balancedLinks(f.call, settleTime) {
		inARow++
		if l.wasHealthy {
			inARow = 0
		}
		if inARow == unluckyDials {
			return r.hidesHealthyBrokers(f)
		}
	}
	return false
}

// balancedLinks returns the connections that the process opened through the load balancer, during or shortly before a call.
func balancedLinks(c call, before time.Duration) []*link {
	return filter(c.process.links, func(l *link) bool {
		isRecent := c.began.Sub(l.opened) < before && !l.opened.After(c.ended)
		return l.addr == routes.BalancerAddr && isRecent
	})
}

func hasNoReasonToSearch(r *trial, f finding) bool {
	c := f.source.link.machine.cluster
	knowsIdleRecords := c.hasIdleRecords && (c.wasWatched || c != r.first)
	isAdvertised := func(p path) bool { return p.addr == r.advertisedAddr(c, p.machine.node) }
	needsAlias := !r.route.NoDiscovery && !slices.ContainsFunc(r.healthyPaths(f), isAdvertised)
	hasSecondOpinion := len(filter(r.situationOf(f.call.process).paths, isAdvertised)) > 1
	return !knowsIdleRecords && (r.hidesHealthyBrokers(f) || needsAlias && hasSecondOpinion)
}

func looksStaleAfterGoingBack(r *trial, f finding) bool {
	isOutdated := f.call.reason == service.ReasonMetadataOutdated
	if !isOutdated || !r.first.hasGoneBack {
		return false
	}
	if !r.first.hasIdleRecords {
		return r.hidesHealthyBrokers(f)
	}

	// A client can't tell an alias from a load balancer, if no other address confirms the lower offset.
	paths := r.healthyPaths(f)
	isOneAlias := len(paths) == 1 && paths[0].addr == routes.AliasAddr(paths[0].machine.node) && !r.route.IsMapped
	hasHardlyGrown := !r.first.hasQuorum && r.first.watchedFor < longPause
	return hasHardlyGrown && (isOneAlias || r.hidesHealthyBrokers(f))
}

func endedRightAfterADial(_ *trial, f finding) bool {
	const idleRecordAndRetry = 2 * time.Second
	wasWorking := func(l *link) bool {
		return !l.isCut && l.machine.isWorking() && !l.established.IsZero() && f.call.ended.Sub(l.established) > idleRecordAndRetry
	}
	return !slices.ContainsFunc(f.call.process.links, wasWorking)
}

func hasMimickedIdleRecords(_ *trial, f finding) bool {
	c := f.source.link.machine.cluster
	hasKeptChanging := !c.hasPaused && c.lastChange.Sub(c.began) > longPause
	return !c.hasIdleRecords && hasKeptChanging && strings.Contains(f.call.warning, standstillWarning)
}
