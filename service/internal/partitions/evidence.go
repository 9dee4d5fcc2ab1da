package partitions

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/coordsvc/coordsvc/internal/text/english"
)

// A BrokerState is what one call has found out about a broker. The values are those of BrokerHealth.state in the API.
type BrokerState string

// All states except BrokerNotChecked are facts about Kafka. Only such a fact may raise an alarm.
const (
	// BrokerUp means that the broker responds and the others list it, or that the call had no reason to ask it.
	BrokerUp BrokerState = ""
	// BrokerCutOff means that the broker responds, but the others omit it or it lags the quorum.
	BrokerCutOff BrokerState = "CUT_OFF"
	// BrokerDown means that the broker does not respond, and that Kafka has dropped it or its process is gone.
	BrokerDown BrokerState = "DOWN"
	// BrokerSilent means that Kafka lists the broker, which had enough time and did not respond.
	BrokerSilent BrokerState = "SILENT"
	// BrokerNotChecked means that coordsvc knows nothing about the broker, for a cause of its own.
	BrokerNotChecked BrokerState = "NOT_CHECKED"
)

// A Broker has the state of one broker and the reason for it.
type Broker struct {
	State BrokerState
	// Cause is a clause. Advice has whole sentences, and is only set for BrokerNotChecked.
	Cause, Advice string
	// OutOfTime reports that the broker is not checked because the call ran out of time or was held back.
	OutOfTime bool
	// MayHang reports that a broker is down without refusing connections, so its process may still exist.
	MayHang bool
}

// Fails reports whether the broker is known not to do its work.
func (b Broker) Fails() bool { return b.State == BrokerDown || b.State == BrokerSilent }

// Responds reports whether the broker has responded.
func (b Broker) Responds() bool { return b.State == BrokerUp || b.State == BrokerCutOff }

// Evidence is what brokers and controllers have shown during one call. Metadata is only their claim, and can be old
// or frozen. Its methods are safe for concurrent use.
type Evidence struct {
	// Current are the nodes that keep up with the quorum, and Behind those that do not. Other nodes are not known.
	Current, Behind Nodes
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

// DownClause returns "brokers 2 and 3 are down".
func DownClause(nodes []int32) string {
	return english.Brokers(nodes) + english.Form(len(nodes), " is", " are") + " down"
}

// CutOffClause returns "broker 3 is cut off from the controllers".
func CutOffClause(nodes []int32) string {
	return english.Brokers(nodes) + english.Form(len(nodes), " is", " are") + " cut off from the controllers"
}

// CutOffAdvice returns the remedy for CutOffClause.
func CutOffAdvice(nodes []int32) string {
	return "Check the network between " + english.Brokers(nodes) + " and the controllers."
}

// FrozenClause says what has frozen the cluster.
func (e *Evidence) FrozenClause() string {
	if e.ZooKeeperDown {
		return "ZooKeeper is probably down"
	}
	return "the controller quorum is not responding"
}

// Action returns the next step in an outage, or "". Every answer takes it from here, so that they all agree. down are
// the brokers to start.
func (e *Evidence) Action(down Nodes) string {
	var steps []string
	if down != nil {
		steps = append(steps, e.StartAdvice(down))
	}
	silent := e.In(BrokerSilent)
	if e.Frozen && silent != nil {
		steps = append(steps, SilentAdvice(silent))
	}
	switch {
	case e.ZooKeeperDown:
		steps = append(steps, "Check ZooKeeper, and don't stop any broker until it is back.")
	case e.Frozen && steps != nil:
		steps = append(steps, "If that doesn't bring the quorum back, check the other controllers.")
	case e.Frozen:
		steps = append(steps, "Check that a majority of the controllers are running.")
	}
	return strings.Join(steps, " ")
}

// StartAdvice returns the remedy for brokers that are down.
func (e *Evidence) StartAdvice(down Nodes) string {
	advice := "Start " + english.Brokers(down) + "."
	if hanging := down.Where(func(node int32) bool { return e.Broker(node).MayHang }); hanging != nil {
		advice += " If " + english.Brokers(hanging) + english.Form(len(hanging), " is still running, its process is hung, so restart it.", " are still running, their processes are hung, so restart them.")
	}
	return advice
}

// SilentAdvice returns the remedy for brokers that do not respond.
func SilentAdvice(nodes []int32) string {
	return "Check " + english.Brokers(nodes) + english.Form(len(nodes), ": start it if it has stopped, or restart it if it is hung.", ": start them if they have stopped, or restart them if they are hung.")
}
