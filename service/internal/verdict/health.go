package verdict

import (
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// This file has the rules for brokers that are running, but have a problem: stale metadata, a failed disk, partitions that
// they don't serve, or no contact with the controllers.

func metadataOutdated(s *Stop) *Reason {
	n := slices.IndexFunc(s.facts.Gaps, func(g inspect.Gap) bool { return g.Kind == inspect.GapMetadata })
	if n < 0 {
		return nil
	}
	return &Reason{
		Message:      s.facts.Gaps[n].Cause.Text,
		Advice:       suggest.Say("Try again in a few seconds. If this persists, check the network between the brokers and the controllers."),
		WaitingHelps: true,
		cause:        "every reachable broker has stale metadata",
	}
}

func diskFailed(s *Stop) *Reason {
	if s.failedDisks == nil {
		return nil
	}
	r := s.repairDisks(partitions.DiskProblem(s.failedDisks))
	r.effects = []string{r.cause}
	return r
}

func (s *Stop) repairDisks(message string) *Reason {
	return &Reason{
		Message: message, Advice: suggest.Say(partitions.DiskAdvice(s.failedDisks)), Brokers: s.failedDisks,
		cause: english.Form(len(s.failedDisks), "a disk has", "disks have") + " failed on " + english.Brokers(s.failedDisks),
	}
}

// failedDisksOf returns the brokers on which a failed disk must be repaired before partition p can recover.
func (s *Stop) failedDisksOf(p *placement) []int32 {
	// If the is-whole command is waiting for p to get a leader, repairing a failed disk may be the only way to get one. So
	// report every failed disk that holds a replica of p, even on a broker in --ignore-broker.
	if s.awaitsLeader(p) {
		return p.OnFailedDisk
	}

	// Don't report a failed disk on a stopping broker, because the repair requires stopping that broker anyway. Don't report
	// one on an ignored broker either.
	return filter(s.remaining(p.OnFailedDisk), func(node int32) bool { return !slices.Contains(s.IgnoreBrokers, node) })
}

func notServed(s *Stop) *Reason {
	if s.unserved == nil {
		return nil
	}
	var names []string
	for _, p := range s.unserved {
		names = append(names, p.Topic.Names([]int32{p.Index}))
	}
	leaders := s.unserved.brokers(func(p Partition) []int32 { return []int32{p.Leader} })
	some := english.Some(names, maxNamed, len(names))
	these := english.Form(len(names), "this partition", "these partitions")
	advice := suggest.Say(partitions.NotServedAdvice(leaders, these))
	r := &Reason{
		Message: partitions.NotServedProblem(leaders, some), Advice: advice, Brokers: leaders,
		cause:   partitions.NotServedProblem(leaders, english.Count(len(names), "partition")),
		effects: []string{"there is no working coordinator for the ids that hash to " + some},
		action:  advice,

		mayBeBrief: true,
	}
	if !s.whole {
		r.Advice = suggest.Say(advice, " If this is the only problem, stopping the broker breaks nothing else.")
	}
	return r
}

// cutOff returns the brokers in the state BrokerCutOff that matter to the verdict. It leaves out the brokers that the
// operator wants to stop.
func (s *Stop) cutOff() []int32 {
	matters := partitions.NodesOf(s.involved, s.lagging, s.withoutLeader, s.expected)
	return s.remaining(s.brokersInState(partitions.BrokerCutOff).Where(matters.Has))
}

func brokerCutOff(s *Stop) *Reason {
	nodes := s.cutOff()
	if nodes == nil {
		return nil
	}

	r := &Reason{Brokers: nodes, WaitingHelps: true, outageFirst: s.outageCoversAll}
	s.blameCutOff(r, nodes)
	r.Advice = r.action
	r.Message = r.cause

	if stale := s.facts.Evidence.Stale(nodes); stale != nil {
		r.effects = []string{"writes and commits can fail, because " + english.Brokers(stale) + " may not know the current leaders"}
	} else if !s.facts.Evidence.HearsAll(nodes) {
		r.Message = english.Brokers(nodes) + english.Form(len(nodes), " responds, but is", " respond, but are") + " cut off from the controllers"
		r.effects = []string{english.Brokers(nodes) + english.Form(len(nodes), " is still running, but no longer gets", " are still running, but no longer get") + " metadata updates"}
	}
	return r
}
