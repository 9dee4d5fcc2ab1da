package verdict

import (
	"slices"

	"github.com/coordsvc/coordsvc/internal/english"
)

// failure returns the reason for failing partitions, or nil if there are none. The predicate says
// what happens to them. Waiting helps only if the stop would be safe with all replicas in sync.
func (s *Stop) failure(failing Partitions, predicate string) *Reason {
	if failing == nil {
		return nil
	}
	const tooFew = " Waiting does not help, because too few replicas would remain."
	message := failing.String() + " " + predicate
	switch unreachable := filter(failing, Partition.lacksListener); {
	case slices.ContainsFunc(failing, func(p Partition) bool { return len(p.Replicas) == 1 }):
		return &Reason{Message: message, Advice: "Give the internal topics more replicas." + tooFew}
	case slices.ContainsFunc(failing, func(p Partition) bool { return len(p.Replicas) <= p.needed() }):
		return &Reason{Message: message, Advice: "Give the internal topics more replicas, or lower their min.insync.replicas." + tooFew}
	case slices.ContainsFunc(failing, func(p Partition) bool { return len(s.remaining(p.Replicas)) < p.needed() }):
		return &Reason{Message: message, Advice: "Stop fewer brokers at the same time." + tooFew}
	case unreachable != nil:
		nodes := unreachable.brokers(Partition.ToStart)
		return &Reason{Message: message, Brokers: nodes,
			Advice: "Add the listener that coordsvc uses to " + english.Brokers(nodes) + ", or connect coordsvc to a listener that every broker has."}
	default:
		return s.waitForReplicas(message)
	}
}

// waitForReplicas returns a reason that ends when all replicas run and are in sync.
func (s *Stop) waitForReplicas(message string) *Reason {
	lagging := s.Partitions.brokers(Partition.Lagging)
	advice := "Wait until every partition has a leader."
	if lagging != nil {
		advice = "Wait until replicas on " + english.Brokers(lagging) + " are back in sync."
	}
	return &Reason{Message: message, Advice: s.startAdvice() + advice, Brokers: distinct(slices.Concat(lagging, s.down())), WaitingHelps: true}
}

// down returns the brokers that do not run and that the partitions need.
func (s *Stop) down() []int32 {
	return s.Partitions.brokers(func(p Partition) []int32 {
		// The last in-sync replica stays in sync while it is down.
		return filter(p.Offline, func(node int32) bool { return p.leaderless() || !slices.Contains(p.InSync, node) })
	})
}

// startAdvice returns "" if no broker is down. Otherwise it ends with a blank.
func (s *Stop) startAdvice() string {
	if down := s.down(); down != nil {
		return "Start " + english.Brokers(down) + ". "
	}
	return ""
}
