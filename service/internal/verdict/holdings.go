package verdict

import (
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// safeStopNotes returns what an operator should know although a stop is safe: how many replicas the brokers hold, which
// shows whether they have been emptied, and which other brokers are failing.
func (r *Report) safeStopNotes() (clauses []string) {
	if r.Verdict != Safe || r.whole {
		return nil
	}

	if r.Brokers != nil {
		clauses = append(clauses, english.Brokers(r.Brokers)+english.Form(len(r.Brokers), " holds ", " hold ")+r.heldReplicas())
	}
	if down := r.remaining(r.brokersInState(partitions.BrokerDown)); down != nil {
		clauses = append(clauses, r.facts.Evidence.DownClause(down))
	}
	if silent := r.remaining(r.brokersInState(partitions.BrokerSilent)); silent != nil {
		clauses = append(clauses, english.Brokers(silent)+english.Form(len(silent), " is", " are")+" not responding")
	}
	return clauses
}

// heldReplicas returns words such as "12 replicas". They never claim that a broker is empty if it may have hidden topics.
func (s *Stop) heldReplicas() string {
	isUnlisted := func(node int32) bool { return s.facts.Visibility[node].Unlisted != inspect.Cause{} }
	isHidden := func(t inspect.Topic) bool { return t.State == inspect.Hidden }
	seesAll := s.facts.TopicsNotSeen == inspect.Cause{} && s.hiddenTopics() == nil &&
		!slices.ContainsFunc(s.Brokers, isUnlisted) && !slices.ContainsFunc(s.facts.Topics, isHidden)

	replicas := "no replicas"
	if s.replicas > 0 {
		replicas = english.Count(s.replicas, "replica")
	}
	if !seesAll {
		replicas += " that coordsvc can see"
	}
	return replicas
}

// countReplicas adds the replicas that the stopping brokers have of a partition to s.replicas.
func (s *Stop) countReplicas(p *partitions.Partition) {
	for _, node := range p.Replicas {
		if s.stops(node) {
			s.replicas++
		}
	}
}
