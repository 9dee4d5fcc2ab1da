package sequences

import (
	"slices"
	"time"
)

// keptAfter is the age from which a connection counts as kept. A younger connection may only be testing an address.
const keptAfter = 10 * time.Second

// A path is an address, and a responding machine that a process can reach there.
type path struct {
	addr    string
	machine *machine
}

func (p path) isHealthy() bool { return p.machine.isHealthy() }

// A situation is what a process can reach, according to the world's true state.
type situation struct {
	// paths lead to the machines that the process is expected to find.
	paths []path
	// isMixed is set if the bootstrap addresses lead to two clusters that respond.
	isMixed bool
	// hasMoved is set if the process's own cluster still responds, but the bootstrap addresses lead only to another one.
	hasMoved bool
}

// situationOf returns the situation of p. The caller holds w.mu.
func (w *world) situationOf(p *process) situation {
	listed := w.pathsAt(w.bootstrapAddrs())
	s := situation{paths: listed, isMixed: len(clustersOf(listed)) > 1}
	if w.route.NoDiscovery {
		return s
	}

	kept := keptPaths(p, time.Now())
	isUnlisted := func(c *cluster) bool { return !slices.Contains(clustersOf(listed), c) }
	s.hasMoved = len(listed) > 0 && slices.ContainsFunc(clustersOf(kept), isUnlisted)
	if s.hasMoved {
		s.paths = filter(kept, func(p path) bool { return isUnlisted(p.machine.cluster) })
	} else {
		s.paths = slices.Concat(listed, kept)
	}
	s.paths = append(s.paths, w.discoveredFrom(s.paths)...)
	return s
}

func (s situation) hasTwoClusters() bool { return s.isMixed || s.hasMoved }

func (s situation) reachesHealthyBroker() bool { return slices.ContainsFunc(s.paths, path.isHealthy) }

func (w *world) pathsAt(addrs []string) []path {
	var paths []path
	for _, addr := range addrs {
		for _, m := range filter(w.machinesAt(addr), (*machine).responds) {
			paths = append(paths, path{addr: addr, machine: m})
		}
	}
	return paths
}

func keptPaths(p *process, at time.Time) []path {
	var paths []path
	for _, l := range p.links {
		if l.works() && at.Sub(l.opened) > keptAfter {
			paths = append(paths, path{addr: l.addr, machine: l.machine})
		}
	}
	return paths
}

// discoveredFrom returns the paths to the brokers that the machines at the known paths list in Metadata.
func (w *world) discoveredFrom(known []path) []path {
	var paths []path
	for _, c := range clustersOf(known) {
		var addrs []string
		for _, p := range filter(known, func(p path) bool { return p.machine.cluster == c }) {
			for _, node := range p.machine.view().brokers {
				addrs = append(addrs, w.advertisedAddr(c, node))
			}
		}
		slices.Sort(addrs)
		found := w.pathsAt(slices.Compact(addrs))
		paths = append(paths, filter(found, func(p path) bool { return p.machine.cluster == c })...)
	}
	return paths
}

// A healthyPath leads to a healthy machine at its advertised address.
type healthyPath struct {
	path
	moves int // how often the machine had seen the leaders move
}

// healthyAdvertised returns the paths to the healthy brokers of all clusters. The caller holds w.mu.
func (w *world) healthyAdvertised() []healthyPath {
	var paths []healthyPath
	for _, m := range filter(w.machines, (*machine).isHealthy) {
		p := path{addr: w.advertisedAddr(m.cluster, m.node), machine: m}
		if slices.Contains(w.machinesAt(p.addr), m) {
			paths = append(paths, healthyPath{path: p, moves: m.view().moves})
		}
	}
	return paths
}

// hasStayedAdvertised reports whether a process could rely on p: the path still works, none of the process's connections
// was cut, and each broker that it has heard from lists p's broker. The caller holds w.mu.
func (w *world) hasStayedAdvertised(p path, of *process) bool {
	works := p.machine.responds() && slices.Contains(w.machinesAt(p.addr), p.machine)
	wasCut := slices.ContainsFunc(of.links, func(l *link) bool { return l.isCut })
	omits := func(told response) bool { return !slices.Contains(told.view.brokers, p.machine.node) }
	return works && !wasCut && !slices.ContainsFunc(of.offsets, omits)
}

// advertisedAddr returns the address that coordsvc dials for a broker that it has discovered.
func (w *world) advertisedAddr(c *cluster, node int32) string {
	return w.dialedAddr(c.host(node) + ":9092")
}

func clustersOf(paths []path) []*cluster {
	var clusters []*cluster
	for _, p := range paths {
		if !slices.Contains(clusters, p.machine.cluster) {
			clusters = append(clusters, p.machine.cluster)
		}
	}
	return clusters
}
