package verdict

import (
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// NoBrokerRemains names the reason against stopping all brokers.
const NoBrokerRemains = "NO_BROKER_REMAINS"

const (
	partitionsChangedName = "PARTITIONS_CHANGED"
	votersLaggingName     = "VOTERS_LAGGING"
)

type rule struct {
	name    string
	verdict Verdict
	check   func(*Stop) *Reason
}

// stopRules has every objection to a stop. To add one, write a function that returns nil unless it
// objects, and give it a row. If its message is long, give the reason a short cause. Programs depend on the names,
// so a name never changes its meaning.
//
// If the rule needs a new fact from Kafka, add the fact to inspect.Facts. Give the rule a row in
// TestRules, and a scene in cmd/coordsvc/scenes_test.go. For docs/findings.md, add it to
// service/docs_findings_test.go, and run "make generate".
var stopRules = slices.Concat([]rule{
	{NoBrokerRemains, NotSafe, noBrokerRemains},
	{"RECORDS_LOST", NotSafe, recordsLost},
	{"TOPICS_OFFLINE", NotSafe, topicsOffline},
	{"WRITES_FAIL", NotSafe, writesFail},
	{"NO_LEADER", NotSafe, noLeader},
	{"NO_COORDINATOR", NotSafe, noCoordinator},
	{"COMMITS_FAIL", NotSafe, commitsFail},
	{"NO_MAJORITY", NotSafe, noMajority},
	{partitionsChangedName, NotSafe, partitionsChanged},
	{"MIN_IN_SYNC_NOT_SEEN", Unknown, minInSyncNotSeen},
	{"RACK_MAY_HAVE_VOTER", Wait, rackMayHaveVoter},
}, commonRules)

// wholeRules has everything that keeps a cluster from being whole.
var wholeRules = slices.Concat([]rule{
	{"BROKER_DOWN", Wait, brokerDown},
	{votersLaggingName, Wait, votersLagging},
	{partitionsChangedName, Wait, partitionsChanged},
}, commonRules)

// mixedRules replace all others if the facts may be those of another cluster.
var mixedRules = []rule{{"MIXED_CLUSTERS", Unknown, mixedClusters}}

var commonRules = []rule{
	{"REDPANDA", Unknown, redpanda},
	{"NO_CONTROLLER", Unknown, noController},
	{"ZOOKEEPER_SILENT", Unknown, zooKeeperSilent},
	{"QUORUM_SILENT", Unknown, quorumSilent},
	{"PARTITIONS_NOT_SEEN", Unknown, partitionsNotSeen},
	{"TOPICS_NOT_SEEN", Unknown, topicsNotSeen},
	{"QUORUM_NOT_SEEN", Unknown, quorumNotSeen},
	{"METADATA_OUTDATED", Unknown, metadataOutdated},
	{"FACT_NOT_SEEN", Unknown, factNotSeen},
	{"WRONG_ADDRESS", Unknown, wrongAddress},
	{"BROKER_SILENT", Unknown, brokerSilent},
	{"DISK_FAILED", Wait, diskFailed},
	{"NOT_SERVED", Wait, notServed},
	{"BROKER_CUT_OFF", Wait, brokerCutOff},
	{"ALREADY_FAILING", Wait, alreadyFailing},
	{"REPLICAS_LAGGING", Wait, replicasLagging},
	{"LOADING", Wait, loading},
}

func noBrokerRemains(s *Stop) *Reason {
	if len(s.remaining(s.facts.Brokers)) > 0 {
		return nil
	}
	return &Reason{Message: "no broker would remain", Advice: "Start another broker first."}
}

func recordsLost(s *Stop) *Reason {
	return s.topicFailure(&s.Topics.tallies[RecordsLost], "would lose acknowledged records in an unclean election")
}

func topicsOffline(s *Stop) *Reason {
	t := &s.Topics.tallies[Offline]
	r := s.topicFailure(t, "would go offline")
	if r != nil && t.obstacle == noListener {
		r.effects = []string{t.String() + " would have no leader for the clients of this listener"}
	}
	return r
}

func writesFail(s *Stop) *Reason {
	t := &s.Topics.tallies[WritesFail]
	r := s.topicFailure(t, "would have too few in-sync replicas for writes")
	if r != nil {
		r.effects = []string{"writes to " + t.String() + " would fail"}
	}
	return r
}

func noLeader(s *Stop) *Reason {
	lost := filter(s.failing, Partition.leaderless)
	return s.failure(lost, english.Form(len(lost), "already has", "already have")+" no coordinator")
}

func noCoordinator(s *Stop) *Reason {
	lost := filter(s.failing, func(p Partition) bool { return p.Fate == partitions.NoCoordinator && !p.leaderless() })
	return s.failure(lost, "would have no coordinator")
}

func commitsFail(s *Stop) *Reason {
	return s.failure(s.failing.WithFate(partitions.CommitsFail), "could not commit")
}

func redpanda(s *Stop) *Reason {
	if !s.facts.Redpanda {
		return nil
	}
	return &Reason{
		Message: "this cluster is Redpanda, which assigns keys to partitions by rules of its own",
		Advice:  "Check the cluster with the tools of Redpanda.",
		cause:   "this cluster is Redpanda",
		effects: []string{"Redpanda assigns keys to partitions by rules of its own"},
	}
}

func noController(s *Stop) *Reason {
	if !slices.ContainsFunc(s.facts.Gaps, func(g inspect.Gap) bool { return g.Kind == inspect.GapNextLeaders }) {
		return nil
	}
	return &Reason{
		Message:      "the cluster has no controller now, so no leader can move",
		Advice:       "Wait until the cluster has elected a controller.",
		WaitingHelps: true,
		cause:        "the cluster has no controller",
		effects:      []string{"no leader can move"},
		action:       "Wait until the cluster has elected a controller. If this takes a minute, check the controllers or ZooKeeper.",
	}
}

func zooKeeperSilent(s *Stop) *Reason {
	cause := s.facts.ZooKeeper
	if !cause.Failed {
		return nil
	}
	r := &Reason{Message: cause.Text, Advice: "Check ZooKeeper, and stop no broker until it is back.", WaitingHelps: !cause.Final, cause: "ZooKeeper is probably down"}
	if cause.Final {
		r.Advice += " Then run this command again."
	}
	return r
}

func partitionsNotSeen(s *Stop) *Reason {
	topics, advice := s.topicsWithGap(inspect.GapPartitions)
	if topics == nil {
		return nil
	}
	return &Reason{
		Message: "the partitions of " + english.And(topics) + " are not visible",
		Advice:  advice,
		cause:   "it cannot see the internal topics",
	}
}

func minInSyncNotSeen(s *Stop) *Reason {
	topics, advice := s.topicsWithGap(inspect.GapMinInSync)
	if topics == nil {
		return nil
	}
	return &Reason{
		Message: "min.insync.replicas of " + english.And(topics) + " is not visible",
		Advice:  advice,
		cause:   "it cannot see min.insync.replicas",
	}
}

// factNotSeen keeps a gap in the view from being SAFE because no other rule knows its kind.
func factNotSeen(s *Stop) *Reason {
	withRule := []inspect.GapKind{inspect.GapNextLeaders, inspect.GapPartitions, inspect.GapMinInSync, inspect.GapMetadata}
	for _, gap := range s.facts.Gaps {
		if !slices.Contains(withRule, gap.Kind) {
			return &Reason{Message: "coordsvc could not see " + gap.Fact, Advice: english.Capitalized(gap.Cause.Text) + "."}
		}
	}
	return nil
}

func mixedClusters(s *Stop) *Reason {
	return &Reason{Message: s.facts.Mixed.Message, Advice: s.facts.Mixed.Advice, cause: "its addresses lead to several clusters"}
}

// problemOf returns the problem with the address of a broker, or nil.
func (s *Stop) problemOf(node int32) *inspect.AddressProblem {
	for n := range s.facts.AddressProblems {
		if p := &s.facts.AddressProblems[n]; slices.Contains(p.Nodes, node) {
			return p
		}
	}
	return nil
}

func wrongAddress(s *Stop) *Reason {
	nodes := filter(s.silent, func(node int32) bool { return s.problemOf(node) != nil })
	if nodes == nil {
		return nil
	}
	first := s.problemOf(nodes[0])
	return &Reason{Message: first.Message, Advice: first.Advice, Brokers: nodes, cause: "it cannot use the address of " + english.Brokers(nodes)}
}

func brokerSilent(s *Stop) *Reason {
	nodes := filter(s.silent, func(node int32) bool { return s.problemOf(node) == nil })
	if nodes == nil {
		return nil
	}
	silent := filter(nodes, func(node int32) bool { return !slices.Contains(s.facts.Survey.Responding, node) })
	if silent == nil {
		return brokerUnusable(s, nodes)
	}
	nodes = silent
	r := &Reason{
		Message: "there is no response from " + english.Brokers(nodes) + ", which Kafka lists as running",
		Advice:  "Ask again in some seconds. If this persists, check that coordsvc can reach " + english.Brokers(nodes) + ".",
		Brokers: nodes, WaitingHelps: true,
		cause:  english.Brokers(nodes) + english.Form(len(nodes), " does", " do") + " not respond",
		action: "Check that " + english.Brokers(nodes) + english.Form(len(nodes), " runs, and that coordsvc can reach it.", " run, and that coordsvc can reach them."),
	}
	r.effects = append(s.failingCommits(), r.Message)
	return r
}

// failingCommits returns a clause, or none if no partition of an internal topic is known to refuse commits.
func (s *Stop) failingCommits() []string {
	n := len(s.Partitions.withHealth(partitions.CannotCommit))
	if n == 0 {
		return nil
	}
	return []string{"commits fail in " + english.Count(n, "partition") + " of the internal topics"}
}

// brokerUnusable is for brokers that respond, but not in a way that shows their state.
func brokerUnusable(s *Stop, nodes []int32) *Reason {
	return &Reason{
		Message: "it could not check " + english.Brokers(nodes),
		Advice:  unusableAdvice, Brokers: nodes, WaitingHelps: true,
		effects: []string{s.facts.Survey.Silent[nodes[0]]},
	}
}

const unusableAdvice = "Ask again with a longer --timeout. If this persists, check the quotas of the brokers, and any proxy in front of them."

func brokerDown(s *Stop) *Reason {
	absent := filter(s.expected, func(node int32) bool {
		return !slices.Contains(slices.Concat(s.facts.Brokers, s.facts.Controllers(), s.facts.CutOff, s.IgnoreBrokers), node)
	})
	var clauses []string
	nodes := distinct(slices.Concat(absent, s.down))
	if nodes != nil {
		clauses = append(clauses, english.Brokers(nodes)+english.Form(len(nodes), " is", " are")+" not running")
	}
	if s.absentHosts != nil {
		clauses = append(clauses, "no running broker has the host "+english.Or(s.absentHosts))
	}
	if clauses == nil {
		return nil
	}
	r := &Reason{Message: strings.Join(clauses, ", and "), Advice: "Wait until every broker runs.", Brokers: nodes, WaitingHelps: true}
	r.action = "Start the broker, or correct the host."
	r.blameDown(nodes)
	if nodes != nil {
		r.effects = append([]string{r.cause}, clauses[1:]...)
	}
	return r
}

func alreadyFailing(s *Stop) *Reason {
	t := &s.unsettled[AlreadyFailing]
	leader := "no leader"
	if t.noListener != nil {
		leader += " on this listener,"
	}
	r := s.topicFailure(t, english.Form(t.partitions, "already has ", "already have ")+leader+" or too few in-sync replicas")
	if r != nil {
		r.effects = s.damageClauses()
	}
	return r
}

func replicasLagging(s *Stop) *Reason {
	t := &s.unsettled[Lagging]
	if t.partitions == 0 {
		return nil
	}
	r := s.reasonFor(t, "replicas on "+english.Brokers(distinct(t.awaited))+" are not in sync in "+t.String(), nil)
	r.effects = s.damageClauses()
	return r
}

func loading(s *Stop) *Reason {
	nodes := s.loading
	if nodes == nil {
		return nil
	}
	return &Reason{
		Message: english.Brokers(nodes) + english.Form(len(nodes), " is", " are") + " still loading keys",
		Advice:  "Wait until " + english.Brokers(nodes) + english.Form(len(nodes), " has loaded its keys.", " have loaded their keys."),
		Brokers: nodes, WaitingHelps: true,
		effects: []string{"the clients of the keys that " + english.Brokers(nodes) + english.Form(len(nodes), " is", " are") + " still loading cannot commit yet"},
	}
}
