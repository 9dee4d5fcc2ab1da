package partitions

import (
	"maps"
	"slices"
	"sync"
)

// Evidence is what brokers and controllers have shown during one call. Metadata is only their claim, and can be old
// or frozen. Its methods are safe for concurrent use.
type Evidence struct {
	// Current are the nodes that keep up with the quorum, and Behind those that do not. Other nodes are not known.
	Current, Behind Nodes
	// Voters are the voters of the quorum. If the quorum is down, they are those that coordsvc has last seen, or nil.
	Voters Nodes
	// Frozen reports that the quorum or ZooKeeper does not work, so that no leader and no in-sync replica can change.
	Frozen bool
	// ZooKeeperDown reports that ZooKeeper is the cause of Frozen.
	ZooKeeperDown bool

	mu      sync.Mutex
	brokers map[int32]Broker
}

// Broker returns the state of a broker.
func (e *Evidence) Broker(node int32) Broker {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.brokers[node]
}

// Set records the state of a broker. Only package inspect decides it.
func (e *Evidence) Set(node int32, b Broker) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.brokers == nil {
		e.brokers = map[int32]Broker{}
	}
	e.brokers[node] = b
}

// In returns the brokers that are in one of the states, which must not include BrokerUp.
func (e *Evidence) In(states ...BrokerState) Nodes {
	e.mu.Lock()
	defer e.mu.Unlock()
	all := Nodes(slices.Sorted(maps.Keys(e.brokers)))
	return all.Where(func(node int32) bool { return slices.Contains(states, e.brokers[node].State) })
}
