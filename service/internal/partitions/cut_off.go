package partitions

import (
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
)

// This file has the messages about brokers in the state BrokerCutOff.

// HearsAll reports whether all the given brokers keep up with the controller quorum's metadata log. If a running broker
// keeps up but is missing from Metadata, the network is not to blame, because the broker can reach the controllers. It has
// probably just been unfenced, and the other brokers haven't learned of that yet.
func (e *Evidence) HearsAll(nodes []int32) bool { return NodesOf(nodes).Without(e.Current) == nil }

// Stale returns those of the given brokers that are behind in applying metadata updates.
func (e *Evidence) Stale(nodes []int32) Nodes {
	return NodesOf(nodes).Where(func(node int32) bool { return e.Broker(node).Stale })
}

// CutOffClause returns a clause such as "broker 3 is cut off from the controllers".
func (e *Evidence) CutOffClause(nodes []int32) string {
	stale := e.Stale(nodes)

	var clauses []string
	switch others := NodesOf(nodes).Without(stale); {
	case others == nil:
	case e.HearsAll(others):
		clauses = append(clauses, brokersAre(others)+" missing from the other brokers' metadata")
	default:
		clauses = append(clauses, brokersAre(others)+" cut off from the controllers")
	}
	if stale != nil {
		clauses = append(clauses, StaleClause(stale))
	}
	return strings.Join(clauses, ", and ")
}

// CutOffAdvice returns the advice that goes with CutOffClause.
func (e *Evidence) CutOffAdvice(nodes []int32) string {
	stale := e.Stale(nodes)

	var steps []string
	if others := NodesOf(nodes).Without(stale); others != nil {
		steps = append(steps, e.networkAdvice(others))
	}
	if stale != nil {
		steps = append(steps, staleAdvice(stale))
	}
	return strings.Join(steps, " ")
}

func (e *Evidence) networkAdvice(nodes []int32) string {
	network := "the network between " + english.Brokers(nodes) + " and the controllers."
	if e.HearsAll(nodes) {
		return "Try again in a few seconds, because " + english.Brokers(nodes) + " may just be joining or leaving the cluster. If this persists, check " + network
	}
	return "Check " + network
}

// StaleClause returns a clause such as "broker 3 is behind in applying metadata updates".
func StaleClause(nodes []int32) string {
	return brokersAre(nodes) + " behind in applying metadata updates"
}

func staleAdvice(nodes []int32) string {
	return "Wait a minute, because a healthy broker also falls behind while it creates many partitions. " +
		"If this persists, check the server log and the disks of " + english.Brokers(nodes) + "."
}

func brokersAre(nodes []int32) string {
	return english.Brokers(nodes) + english.Form(len(nodes), " is", " are")
}
