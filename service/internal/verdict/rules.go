package verdict

import (
	"slices"

	"github.com/coordsvc/coordsvc/internal/english"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// NoBrokerRemains names the reason against stopping all brokers.
const NoBrokerRemains = "NO_BROKER_REMAINS"

// rules has every objection to a stop. To add one, write a function that returns nil unless it
// objects, and give it a row. Programs depend on the names, so a name never changes its meaning.
//
// If the rule needs a new fact from Kafka, add the fact to inspect.View or inspect.Survey. Give
// the rule a row in TestRules, and a scene in cmd/coordsvc/scenes_test.go.
var rules = []struct {
	name    string
	verdict Verdict
	check   func(*Stop) *Reason
}{
	{NoBrokerRemains, NotSafe, noBrokerRemains},
	{"NO_LEADER", NotSafe, noLeader},
	{"NO_COORDINATOR", NotSafe, noCoordinator},
	{"COMMITS_FAIL", NotSafe, commitsFail},
	{"REDPANDA", Unknown, redpanda},
	{"NO_CONTROLLER", Unknown, noController},
	{"PARTITIONS_NOT_SEEN", Unknown, partitionsNotSeen},
	{"MIN_IN_SYNC_NOT_SEEN", Unknown, minInSyncNotSeen},
	{"FACT_NOT_SEEN", Unknown, factNotSeen},
	{"BROKER_SILENT", Unknown, brokerSilent},
	{"REPLICAS_LAGGING", Wait, replicasLagging},
	{"LOADING", Wait, loading},
}

func noBrokerRemains(s *Stop) *Reason {
	if !s.StopsAll() {
		return nil
	}
	return &Reason{Message: "no broker would remain", Advice: "Start another broker first."}
}

func noLeader(s *Stop) *Reason {
	lost := filter(s.Partitions, Partition.leaderless)
	return s.failure(lost, english.Form(len(lost), "already has", "already have")+" no coordinator")
}

func noCoordinator(s *Stop) *Reason {
	lost := filter(s.Partitions, func(p Partition) bool { return p.Fate == partitions.NoCoordinator && !p.leaderless() })
	return s.failure(lost, "would have no coordinator")
}

func commitsFail(s *Stop) *Reason {
	return s.failure(s.Partitions.WithFate(partitions.CommitsFail), "could not commit")
}

func redpanda(s *Stop) *Reason {
	if !s.view.Redpanda {
		return nil
	}
	return &Reason{
		Message: "this cluster is Redpanda, which assigns keys to partitions by rules of its own",
		Advice:  "Check the cluster with the tools of Redpanda.",
	}
}

func noController(s *Stop) *Reason {
	if !slices.ContainsFunc(s.view.Gaps, func(g inspect.Gap) bool { return g.Kind == inspect.GapNextLeaders }) {
		return nil
	}
	return &Reason{
		Message:      "the cluster has no controller now, so no leader can move",
		Advice:       "Wait until the cluster has elected a controller.",
		WaitingHelps: true,
	}
}

func partitionsNotSeen(s *Stop) *Reason {
	topics := s.topicsWithGap(inspect.GapPartitions)
	if topics == nil {
		return nil
	}
	return &Reason{
		Message: "the partitions of " + english.And(topics) + " are not visible",
		Advice:  "Grant coordsvc DESCRIBE and DESCRIBE_CONFIGS on each internal topic, even if it does not exist yet.",
	}
}

func minInSyncNotSeen(s *Stop) *Reason {
	topics := s.topicsWithGap(inspect.GapMinInSync)
	if topics == nil {
		return nil
	}
	return &Reason{
		Message: "min.insync.replicas of " + english.And(topics) + " is not visible",
		Advice:  "Grant coordsvc DESCRIBE_CONFIGS on each internal topic. Kafka before 0.11 does not return this setting.",
	}
}

// factNotSeen keeps a gap in the view from being SAFE because no other rule knows its kind.
func factNotSeen(s *Stop) *Reason {
	withRule := []inspect.GapKind{inspect.GapNextLeaders, inspect.GapPartitions, inspect.GapMinInSync}
	for _, gap := range s.view.Gaps {
		if !slices.Contains(withRule, gap.Kind) {
			return &Reason{Message: "coordsvc could not see " + gap.Fact, Advice: english.Capitalized(gap.Cause.Text) + "."}
		}
	}
	return nil
}

func brokerSilent(s *Stop) *Reason {
	nodes := s.silent()
	if nodes == nil {
		return nil
	}
	return &Reason{
		Message: "there is no response from " + english.Brokers(nodes) + ", which Kafka lists as running",
		Advice:  "Ask again in some seconds. If this persists, check that coordsvc can reach " + english.Brokers(nodes) + ".",
		Brokers: nodes, WaitingHelps: true,
	}
}

func replicasLagging(s *Stop) *Reason {
	nodes := s.Partitions.brokers(Partition.Lagging)
	if nodes == nil {
		return nil
	}
	return s.waitForReplicas("replicas on " + english.Brokers(nodes) + " are not in sync")
}

func loading(s *Stop) *Reason {
	nodes := s.survey.Loading
	if nodes == nil {
		return nil
	}
	return &Reason{
		Message: english.Brokers(nodes) + english.Form(len(nodes), " is", " are") + " still loading keys",
		Advice:  "Wait until " + english.Brokers(nodes) + english.Form(len(nodes), " has loaded its keys.", " have loaded their keys."),
		Brokers: nodes, WaitingHelps: true,
	}
}
