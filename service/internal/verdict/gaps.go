package verdict

import (
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// This file lists what a verdict could not check, whether or not that has changed the verdict.

func (s *Stop) notChecked() (gaps []inspect.Gap) {
	for _, d := range s.doubts() {
		if !d.makesUnknown {
			gaps = append(gaps, d.Gap)
		}
	}
	return gaps
}

func notCheckedClause(gaps []inspect.Gap) string {
	var facts []string
	for _, gap := range gaps {
		facts = append(facts, gap.Fact+" ("+gap.Cause.Text+")")
	}
	return "coordsvc could not check " + english.And(facts)
}

// gaps returns the facts that coordsvc could not check, including those that don't affect the verdict.
func (s *Stop) gaps(reasons []Reason) []inspect.Gap {
	gaps := slices.Clone(s.facts.Gaps)
	for n := range gaps {
		if s.facts.Mixed != nil && gaps[n].Kind == inspect.GapCluster { // the rule MIXED_CLUSTERS already reports this
			gaps[n].InSummary = true
		}
	}

	if gap := s.facts.NotConfirmed; gap != nil {
		gaps = append(gaps, *gap)
	}
	for _, d := range s.doubts() {
		gaps = append(gaps, d.Gap)
	}

	isNew := func(gap inspect.Gap) bool {
		return !slices.ContainsFunc(gaps, func(known inspect.Gap) bool { return known.Kind == gap.Kind && known.Topic == gap.Topic })
	}
	gaps = slices.Concat(gaps, slices.DeleteFunc(s.resizeGaps(), hasFixableCause), filter(s.facts.Survey.Gaps, isNew))

	if why := s.facts.Moves.NotSeen; why != (inspect.Cause{}) && s.lagging != nil {
		gaps = append(gaps, inspect.Gap{Kind: inspect.GapReassignments, Fact: "whether the lagging replicas belong to a reassignment", Cause: why})
	}
	for _, node := range s.unresponsive {
		b := s.broker(node)
		gaps = append(gaps, inspect.Gap{
			Kind: inspect.GapBroker, Fact: fmt.Sprintf("whether broker %d is healthy", node), Cause: inspect.Cause{Text: b.Cause}, Brokers: []int32{node},
			InSummary: b.Fails() || slices.ContainsFunc(reasons, func(r Reason) bool { return slices.Contains(r.explained, node) }),
		})
	}

	if s.whole || s.Brokers == nil { // the remaining gaps are about coordinators that move, so they matter only if a broker stops
		return gaps
	}

	guessed := func(p Partition) bool { return p.OrderUnknown() && len(s.remaining(p.InSync)) > 1 }
	if slices.ContainsFunc(s.Partitions.WithFate(partitions.Moves), guessed) {
		gaps = append(gaps, inspect.Gap{Kind: inspect.GapNextLeaders, Fact: "which replicas would become leaders", Cause: inspect.Cause{Text: "brokers without Metadata v3 may not report the order of replicas, so the next leaders are a guess"}})
	}
	for t := range s.facts.Topics {
		topic := &s.facts.Topics[t]
		gaps = slices.Concat(gaps, topic.Leaderless(func(p *partitions.Partition) bool { return p.Hosts(s.Brokers) }), s.facts.Survey.Counts[topic.KeyType].Gaps)
	}
	return gaps
}
