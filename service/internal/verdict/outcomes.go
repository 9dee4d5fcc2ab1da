package verdict

import (
	"fmt"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// An Outcome is a set of internal topic partitions that stopping the requested brokers would affect in the same way. For
// example, they might be left without a coordinator. Partitions that would move share an Outcome only if they have the
// same next leader.
type Outcome struct {
	Fate partitions.Fate
	// NextLeader is the broker that would become the leader of these partitions. It is set only if Fate is
	// [partitions.Moves].
	NextLeader int32
	// Cause says why the partitions would fail. It is "" if they wouldn't fail, or would fail for different causes.
	Cause      string
	Partitions Partitions
}

// outcomes groups the partitions of internal topics by what would happen to them if the brokers stopped (see
// [partitions.Fate]), worst first.
func (s *Stop) outcomes() []Outcome {
	var all []Outcome
	for _, fate := range []partitions.Fate{partitions.NoCoordinator, partitions.CommitsFail} {
		failing := s.Partitions.WithFate(fate)
		all = append(all, Outcome{Fate: fate, Cause: s.commonCause(failing), Partitions: failing})
	}
	moving := s.Partitions.WithFate(partitions.Moves)
	for _, next := range moving.brokers(func(p Partition) []int32 { return []int32{p.NextLeader} }) {
		taken := filter(moving, func(p Partition) bool { return p.NextLeader == next })
		all = append(all, Outcome{Fate: partitions.Moves, NextLeader: next, Partitions: taken})
	}
	all = append(all, Outcome{Fate: partitions.Stays, Partitions: s.Partitions.WithFate(partitions.Stays)})
	return filter(all, func(o Outcome) bool { return o.Partitions != nil })
}

func (s *Stop) commonCause(failing Partitions) (common string) {
	for _, p := range failing {
		cause := s.causeOf(p)
		if common != "" && cause != common {
			return ""
		}
		common = cause
	}
	return common
}

func (s *Stop) causeOf(p Partition) string {
	switch {
	case s.facts.Evidence.Frozen && p.Fate == partitions.CommitsFail:
		return "Kafka can't shrink the ISR"
	case s.facts.Evidence.Frozen && !p.leaderless():
		return "Kafka can't elect leaders"
	case p.Hidden:
		return "the leader is missing the listener"
	case p.lacksListener():
		return "the next leader is missing the listener"
	case p.leaderless():
		return "no leader now"
	case p.Fate == partitions.CommitsFail:
		return fmt.Sprintf("%d left in sync, %d needed", len(p.InSync)-len(s.leavingISR(&p.placement)), p.needed())
	default:
		return "only " + english.Brokers(distinct(p.InSync)) + english.Form(len(p.InSync), " is", " are") + " in sync"
	}
}
