package sequences

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/service"
)

// The functions in this file run with [world.mu] held.

const (
	// watchTime is how long a service must have seen idle records before it has to warn of a lost quorum.
	watchTime = time.Minute
	// noticeWithin is how long a service may go on calling a broker outdated after the reason has gone.
	noticeWithin = 30 * time.Second

	// These are parts of the warning about a standstill, and of the log message about a stale broker.
	standstillWarning = "is applying metadata"
	staleMessage      = "the broker has stopped applying metadata"
)

// A violation is a way in which coordsvc can break a property.
type violation string

const (
	failedLookup    violation = "lookup fails although a healthy broker can be reached"
	worseThanNew    violation = "lookup fails although it works in a new service"
	needlessMixed   violation = "MIXED_CLUSTERS without two clusters"
	missedMixed     violation = "no MIXED_CLUSTERS although two clusters respond"
	readyWhileMixed violation = "ready although lookups fail with MIXED_CLUSTERS"
	needlessUnready violation = "unready without a cause"
	leftOwnCluster  violation = "switched clusters although its own responded"
	inventedResult  violation = "result that no broker gave during the call"
	oldCoordinator  violation = "old coordinator although a healthy broker can be reached"
	ignoredEvidence violation = "old coordinator although a connection had shown a higher offset"
	unheardBroker   violation = "old coordinator in a first lookup although a healthy broker is advertised"
	droppedEvidence violation = "old coordinator in a first lookup although its broker stood far below another offset"
	needlessDoubt   violation = "first lookup fails without evidence against its result"
	lastingDoubt    violation = "later lookup fails because of the first check"
	needlessWarning violation = "warning without a cause"
	missedWarning   violation = "no warning of the lost quorum"
	falseOutdated   violation = "METADATA_OUTDATED although all offsets grow"
	falseStaleLog   violation = "log calls a broker stale although all offsets grow"
)

// A finding is one case of a violation.
type finding struct {
	violation violation
	call      call
	source    *response // where the result came from, if the finding is about a result
	detail    string
	excuse    string // the reason of the limit that allows it, if any
}

func (r *trial) violate(v violation, c call, source *response, detail string) {
	f := finding{violation: v, call: c, source: source, detail: detail}
	f.excuse = r.excuseFor(f)
	r.findings = append(r.findings, f)
}

// checkRunningService checks the calls to the running service after the settleTime.
func (r *trial) checkRunningService(calls, ofNew []call) {
	s := r.situationOf(r.running)
	worksInNew := !slices.ContainsFunc(ofNew, call.hasFailed)
	for _, c := range calls {
		r.checkMixed(c, s)
		if c.hasFailed() {
			r.checkFailure(c, s, worksInNew)
			continue
		}
		if !c.wasReady && !c.isReady && !s.hasTwoClusters() && s.reachesHealthyBroker() {
			r.violate(needlessUnready, c, nil, "the lookup succeeded")
		}
		for _, result := range c.results {
			r.checkResult(c, s, result)
		}
	}
}

// checkNewService checks the first calls to a new service. Some may fail while it waits for an address that is silent.
func (r *trial) checkNewService(calls []call) {
	last := calls[len(calls)-1]
	s := r.situationOf(last.process)
	for _, c := range calls {
		r.checkMixed(c, s)
		r.checkUsesEvidence(c)
		if s.isMixed && c.hasSucceeded() {
			r.violate(missedMixed, c, nil, "the lookup succeeded")
		}
	}
	if !slices.ContainsFunc(calls, call.hasSucceeded) {
		r.checkFailure(last, s, false)
	}
}

// checkMixed checks a call that has failed with MIXED_CLUSTERS.
func (r *trial) checkMixed(c call, s situation) {
	if c.reason != service.ReasonMixedClusters {
		return
	}
	// One address may lead to another cluster, while those of the service's own cluster are merely down.
	mayLookMixed := s.hasMoved && len(r.route.Bootstrap) > 1
	if !s.isMixed && !mayLookMixed {
		r.violate(needlessMixed, c, nil, c.message)
	}
	if c.wasReady && c.isReady {
		r.violate(readyWhileMixed, c, nil, c.message)
	}
}

func (r *trial) checkFailure(c call, s situation, worksInNew bool) {
	// Without a healthy broker, the running service may know that the remaining brokers are behind.
	mayKnowMore := c.reason == service.ReasonMetadataOutdated
	switch {
	case s.isMixed || c.reason == service.ReasonMixedClusters:
	case s.reachesHealthyBroker():
		r.violate(failedLookup, c, nil, c.failure())
	case worksInNew && !mayKnowMore:
		r.violate(worseThanNew, c, nil, c.failure())
	}
}

func (r *trial) checkResult(c call, s situation, result *coordsvcv1.CoordinatorResult) {
	source := c.sourceOf(result)
	if source == nil {
		r.violate(inventedResult, c, nil, result.String())
		return
	}

	from := source.link.machine
	detail := fmt.Sprintf("the result is from broker %d of cluster %s at %s", from.node, from.cluster.id, source.link.addr)
	switch {
	case r.route.NoDiscovery && s.isMixed:
		r.violate(missedMixed, c, source, detail)
	case !r.route.NoDiscovery && from.cluster != r.first && !r.hasLostTouch:
		r.violate(leftOwnCluster, c, source, detail)
	}

	isAlternative := func(p path) bool { return p.isHealthy() && p.machine.cluster == from.cluster }
	if source.isOld(result.GetKey()) && slices.ContainsFunc(s.paths, isAlternative) {
		r.violate(oldCoordinator, c, source, detail)
	}
	r.checkWarning(c, s, source)
	r.checkCoordinatorWarning(c, source, result)
}

// checkWarning checks the warning of the whole response.
func (r *trial) checkWarning(c call, s situation, source *response) {
	from := source.link.machine
	seesProgress := slices.ContainsFunc(s.paths, func(p path) bool { return p.machine.cluster == from.cluster && p.machine.isWorking() })
	standsStill := !from.cluster.hasQuorum || !from.isWorking() && !seesProgress

	hasCause := s.hasTwoClusters()
	if strings.Contains(c.warning, standstillWarning) {
		hasCause = standsStill
	}
	if c.warning != "" && !hasCause {
		r.violate(needlessWarning, c, source, c.warning)
	}

	knowsIdleRecords := r.release == withKRaft && from.cluster.hasIdleRecords && from.cluster.watchedFor >= watchTime
	if c.warning == "" && !from.cluster.hasQuorum && knowsIdleRecords {
		r.violate(missedWarning, c, source, fmt.Sprintf("it had seen idle records for %v", from.cluster.watchedFor))
	}
}

// checkCoordinatorWarning checks the warning that coordsvc has lost contact with the coordinator.
func (r *trial) checkCoordinatorWarning(c call, source *response, result *coordsvcv1.CoordinatorResult) {
	own := source.link.machine.cluster
	node := result.GetCoordinator().GetNodeId()
	isReachable := own.machine(node).responds() && r.diversions[r.advertisedAddr(own, node)] == notDiverted
	if result.GetWarning() != "" && isReachable {
		r.violate(needlessWarning, c, source, result.GetWarning())
	}
}

// checkHearsAdvertised checks that the first call of a process names no old coordinator if it could have asked a healthy
// broker. before has the paths to the advertised brokers that were healthy when the process started.
func (r *trial) checkHearsAdvertised(c call, before []healthyPath) {
	if r.route.NoDiscovery || r.release != withKRaft {
		return
	}
	for _, result := range c.results {
		source := c.sourceOf(result)
		if source == nil || !source.isOld(result.GetKey()) {
			continue
		}
		for _, p := range before {
			knewBetter := p.machine.cluster == source.link.machine.cluster && p.moves > source.view.moves
			if knewBetter && r.hasStayedAdvertised(p.path, c.process) {
				detail := fmt.Sprintf("the result is from %s, but %s was healthy", source.link.addr, p.addr)
				r.violate(unheardBroker, c, source, detail)
				return
			}
		}
	}
}

// checkUsesEvidence checks that a new process names no old coordinator after it was told of the newer metadata.
func (r *trial) checkUsesEvidence(c call) {
	for _, result := range c.results {
		source := c.sourceOf(result)
		if source == nil {
			r.violate(inventedResult, c, nil, result.String())
			return
		}
		if !source.isOld(result.GetKey()) {
			continue
		}
		for _, told := range c.process.offsets {
			if r.isEvidence(told, c, source) {
				detail := fmt.Sprintf("%s was at offset %d, and %s at %d", source.link.addr, source.view.offset, told.link.addr, told.view.offset)
				r.violate(ignoredEvidence, c, source, detail)
				return
			}
		}
	}
}

// isEvidence reports whether an offset showed the process in time that the source of a result was behind. Only its very
// first lookup must wait for other connections: for one to each bootstrap address, if there are several. It repeats that
// lookup only once, because in a busy cluster, each new connection is ahead of the last.
func (r *trial) isEvidence(told response, c call, source *response) bool {
	isEarlierLookup := func(other response) bool { return !other.at.After(source.asked) }
	isEarlierOffset := func(other response) bool { return other.link.addr == told.link.addr && other.at.Before(told.at) }
	addrs := r.bootstrapAddrs()
	isAwaited := len(addrs) > 1 && slices.Contains(addrs, told.link.addr) && !slices.ContainsFunc(c.process.offsets, isEarlierOffset)

	deadline := source.at
	if slices.ContainsFunc(c.process.lookups, isEarlierLookup) {
		deadline = source.asked
	} else if isAwaited {
		deadline = c.ended
	}

	isEstablished := !told.link.established.IsZero() && told.link.established.Before(deadline)
	isSameCluster := told.link.machine.cluster == source.link.machine.cluster
	hasNewerLeaders := told.view.moves > source.view.moves
	hasLasted := !told.link.isCut && told.link.machine.responds() // evidence ends with its connection
	return isEstablished && hasLasted && told.at.Before(deadline) && isSameCluster && hasNewerLeaders
}

// checkCallUnderLoad checks a call at any moment of the sequence. It may fail, but not by blaming a working broker.
func (r *trial) checkCallUnderLoad(c call) {
	if c.reason == service.ReasonMetadataOutdated && r.isAboveSuspicion(c.began) {
		r.violate(falseOutdated, c, nil, c.failure())
	}
}

func (r *trial) checkLogLine(line string) {
	if strings.Contains(line, staleMessage) && r.isAboveSuspicion(time.Now()) {
		r.violate(falseStaleLog, call{process: r.running, began: time.Now()}, nil, line)
	}
}

// isAboveSuspicion reports whether the offsets of all responding brokers have grown since well before the given time.
func (r *trial) isAboveSuspicion(at time.Time) bool {
	return at.Sub(r.lastSuspicion) > noticeWithin && at.After(r.first.began)
}
