package verdict

import (
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// ignorableBrokers returns the brokers to suggest for --ignore-broker: those that are already stopped, and whose absence
// makes the verdict Wait. It returns nil if the verdict is not Wait, or if the flag would not help.
func (r *Report) ignorableBrokers(rules []rule) partitions.Nodes {
	var stopped partitions.Nodes
	var caused []string
	for _, reason := range r.Reasons {
		if reason.toStart != nil {
			stopped = partitions.NodesOf(stopped, r.facts.Evidence.Stopped(reason.toStart))
			caused = append(caused, reason.Name)
		}
	}
	if stopped == nil || r.Reasons[0].Verdict != Wait {
		return nil
	}

	// Test whether the flag would help: pretend that it is set, and rerun the rules that complained about these brokers.
	judge := *r.Judge
	judge.IgnoreBrokers = partitions.NodesOf(judge.IgnoreBrokers, stopped)
	trial := judge.newStop(r.Nodes, r.whole)
	trial.expected = r.expected
	trial.absentHosts = r.absentHosts

	for _, rule := range rules {
		if slices.Contains(caused, rule.name) && rule.check(trial) != nil {
			return nil
		}
	}

	return stopped
}

// goOnWithout returns the advice to proceed with --ignore-broker, or no advice if that flag would not help. brokerText is how the
// advice refers to the brokers, such as "broker 3" or "them".
func (r *Report) goOnWithout(brokerText string) suggest.Advice {
	if r.ignorable == nil {
		return suggest.Advice{}
	}

	state := "stay under-replicated"
	switch {
	case r.hasLeaderless():
		state = "stay offline or under-replicated"
	case r.damage.fails():
		state = "stay under-replicated, and some writes will keep failing"
	}

	return suggest.Say("You can add ", suggest.IgnoreBrokers(r.ignorable), " to proceed without ", brokerText, ". Any affected partitions will then ", state, ".")
}

// awaitsLeader reports whether the is-whole command must wait for p to get a leader. That is the case if p has no leader,
// and at least one replica may still come back. A broken replica on a broker in --ignore-broker is not expected back (see
// [Stop.isGone]). For ok-to-stop, the result is always false.
func (s *Stop) awaitsLeader(p *placement) bool {
	return s.whole && p.reallyLeaderless() && slices.ContainsFunc(p.Replicas, func(node int32) bool { return !s.isGone(p, node) })
}

// noteIndispensable records the ignored brokers that are still needed. Suppose that a leaderless partition has replicas on
// brokers 1 and 2, and only broker 1 was in sync. The partition needs broker 1 to get a leader. So is-whole must advise
// starting broker 1, despite --ignore-broker 1.
func (s *Stop) noteIndispensable(p *placement) {
	if s.awaitsLeader(p) && partitions.NodesOf(p.ToStart()).Without(s.IgnoreBrokers) == nil {
		s.indispensable = partitions.NodesOf(s.indispensable, p.ToStart())
	}
}

// abandoned returns the brokers that may stay down, so the advice doesn't suggest starting them. These are the brokers in
// --ignore-broker, minus those that a leaderless partition still needs (s.indispensable). A broker that is behind in
// applying metadata can't be ignored either, because Kafka still elects it as a leader, and it would never take over.
func (s *Stop) abandoned() partitions.Nodes {
	stale := s.facts.Evidence.Stale(s.IgnoreBrokers)
	return partitions.NodesOf(s.IgnoreBrokers).Without(s.indispensable).Without(stale)
}

// ignoreWarnings warns if an --ignore flag doesn't apply, or if it hides a failure that coordsvc knows about.
func (s *Stop) ignoreWarnings() (list []string) {
	switch {
	case s.IgnoreQuorum && !s.skipsQuorum():
		list = append(list, "Ignoring the quorum doesn't apply while the quorum is down, because no broker could take over.")
	case s.IgnoreQuorum && s.BreaksQuorum():
		voters := english.Count(len(s.facts.Quorum.Voters), "voter")
		list = append(list, fmt.Sprintf("Only %d of %s would be left, so Kafka could not elect any leader during the stop.", s.votersLeft(), voters))
	}

	if nodes := partitions.NodesOf(s.IgnoreBrokers).Where(partitions.NodesOf(s.unresponsive).Has); nodes != nil {
		list = append(list, "Ignoring a broker doesn't skip the check of "+english.Brokers(nodes)+", because Kafka still lists "+english.Form(len(nodes), "it.", "them."))
	}
	if s.indispensable != nil {
		list = append(list, "Ignoring a broker doesn't cover a partition that has other replicas, but no leader without "+english.Brokers(s.indispensable)+".")
	}
	if count := s.leftOffline.partitions; count > 0 {
		list = append(list, s.leftOffline.String()+english.Form(count, " is offline, because all its", " are offline, because all their")+" replicas are on ignored brokers.")
	}

	return list
}
