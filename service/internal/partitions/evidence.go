package partitions

import (
	"maps"
	"slices"
	"sync"
)

// Evidence is what one call has observed of the brokers and controllers. It is kept apart from Metadata, which can be out
// of date. Its methods are safe for concurrent use.
type Evidence struct {
	// Current are the nodes that keep up with the controller quorum's metadata log, and Behind are the nodes that don't.
	// For a node in neither set, coordsvc doesn't know.
	Current, Behind Nodes
	// Voters are the voters of the controller quorum. While the quorum is down, this is the last list that coordsvc saw,
	// or nil if it has seen none.
	Voters Nodes
	// Frozen reports that the controller quorum or ZooKeeper is down, so that no leader and no ISR can change.
	Frozen bool
	// ZooKeeperInDoubt reports that ZooKeeper is down if Frozen is set too, and otherwise that coordsvc is backing off.
	ZooKeeperInDoubt bool

	mu      sync.Mutex
	brokers map[int32]Broker
}

// Broker returns the state of a broker. A broker for which no state was set counts as up.
func (e *Evidence) Broker(node int32) Broker {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.brokers[node]
}

// Set records the state of a broker. Only package inspect should call it.
func (e *Evidence) Set(node int32, b Broker) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.brokers == nil {
		e.brokers = map[int32]Broker{}
	}
	e.brokers[node] = b
}

// In returns the brokers that are in one of the given states. Don't pass BrokerUp, because a broker that is
// up may have no entry in e.
func (e *Evidence) In(states ...BrokerState) Nodes {
	e.mu.Lock()
	defer e.mu.Unlock()
	all := Nodes(slices.Sorted(maps.Keys(e.brokers)))
	return all.Where(func(node int32) bool { return slices.Contains(states, e.brokers[node].State) })
}
