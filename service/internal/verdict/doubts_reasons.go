package verdict

import (
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// This file turns the doubts that make a verdict Unknown into reasons with advice.

func (d doubt) isAboutPartitionCount() bool { return d.Kind == inspect.GapPartitionCount }
func (d doubt) isAboutZooKeeper() bool      { return d.Fact == zooKeeperIsUp }

func areAll(doubts []doubt, is func(doubt) bool) bool { return len(filter(doubts, is)) == len(doubts) }

func topicsNotSeen(s *Stop) *Reason {
	doubts := slices.Concat(s.topicDoubts(), s.resizeDoubts(), s.unreadDoubts(), s.zooKeeperDoubts())
	deciding := filter(doubts, func(d doubt) bool { return d.makesUnknown && !d.Cause.ZooKeeper })
	if deciding == nil {
		return nil
	}

	r := &Reason{WaitingHelps: true}
	var facts, covered []string
	var advice []suggest.Advice
	for _, d := range deciding {
		facts = append(facts, d.Fact)
		if d.Cause == deciding[0].Cause { // clients show the other facts as gaps, each with its own cause
			covered = append(covered, d.Fact)
		}
		switch r.WaitingHelps = r.WaitingHelps && d.Cause.Failed; {
		case d.Cause.Failed:
			advice = append(advice, sentenceOf(d.Cause), d.Cause.Advice())
		case d.Cause == inspect.DescribeTopics && !s.IAM:
			advice = append(advice, suggest.Say(english.Capitalized(d.Cause.Text), ", and check that no DENY ACL overrides it."))
		default:
			advice = append(advice, sentenceOf(d.Cause))
		}
	}

	r.covers = func(gap inspect.Gap) bool { return gap.Cause == deciding[0].Cause && slices.Contains(facts, gap.Fact) }
	r.action = advice[0]
	if first := deciding[0].Cause; first.Failed {
		r.action = suggest.Join(r.action, first.Advice())
	}
	if !r.WaitingHelps {
		accept := s.acceptanceOf(deciding)
		advice = append(advice, accept)
		r.action = suggest.Join(r.action, accept)
	}

	r.Message = "it could not check " + english.And(slices.Compact(facts))
	r.Advice = suggest.Join(advice...)
	r.steps = advice
	switch {
	case !s.readsTopics() && slices.ContainsFunc(s.Nodes, s.facts.OnlyObserves):
		r.cause = english.Form(len(s.Nodes), "that node may also be a broker", "these nodes may also be brokers") + " (combined mode)"
	case areAll(deciding, doubt.isAboutZooKeeper):
		r.cause = "it could not check ZooKeeper"
	case areAll(deciding, doubt.isAboutPartitionCount):
		r.cause = "it could not check the partition count"
	default:
		r.cause = "it could not check some topics"
	}
	r.effects = []string{"coordsvc could not check " + english.And(covered)}
	return r
}

// sentenceOf returns the cause of a gap as a sentence. Such a cause may have advice of its own, such as the ACL to grant.
func sentenceOf(cause inspect.Cause) suggest.Advice {
	return suggest.Advice{Text: sentence(cause.Text), Suggests: cause.Said().Suggests}
}

// acceptanceOf says how to go on despite the doubts. If one narrower flag covers all of them, it names that flag too.
func (s *Stop) acceptanceOf(doubts []doubt) suggest.Advice {
	isAboutKnownTopics := func(d doubt) bool {
		return !d.isAboutPartitionCount() && !d.isAboutZooKeeper() && d.Fact != deniedTopics
	}
	switch {
	case areAll(doubts, doubt.isAboutPartitionCount):
		return suggest.Say(suggest.NotStrict, " To accept only this risk, add ", suggest.IgnorePartitionCount, " instead.")
	case areAll(doubts, doubt.isAboutZooKeeper):
		return suggest.Say(suggest.NotStrict, " To accept only this risk, add ", suggest.IgnoreQuorum, " instead.")
	case areAll(doubts, isAboutKnownTopics) && s.knowsHiddenNames():
		return suggest.Say(suggest.NotStrict, " If you know which topics coordsvc isn't authorized to describe, you can instead add ", suggest.IgnoreSomeTopics, ".")
	default:
		return suggest.Say(suggest.NotStrict)
	}
}

// knowsHiddenNames reports whether coordsvc could name every topic that ACLs forbid it to describe, or there are probably
// no such topics. Only then can it verify that --ignore-topic lists all of them.
func (s *Stop) knowsHiddenNames() bool {
	isUnlisted := func(node int32) bool {
		v := s.facts.Visibility[node]
		return v.Unlisted != (inspect.Cause{}) && !v.Likely
	}

	return s.facts.HostsNotSeen == (inspect.Cause{}) && !slices.ContainsFunc(s.concernedBrokers(), isUnlisted)
}

// unreadTopics returns a reason about the internal topics for which coordsvc could not check the given kind of fact, such
// as min.insync.replicas, or nil if there are none. The names of the topics follow the message. It skips topics that don't
// matter to the verdict, and checks that failed because ZooKeeper is down. Waiting helps if a retry may succeed for all topics.
func (s *Stop) unreadTopics(kind inspect.GapKind, message, headlineCause string) *Reason {
	var names []string
	var causes []suggest.Advice
	waitingHelps := true
	for _, gap := range s.facts.Gaps {
		// Skip checks that failed because ZooKeeper is down, since the rule zooKeeperSilent reports that outage.
		if gap.Kind != kind || gap.Topic == nil || gap.Cause.ZooKeeper || !s.readsTopics() || s.ignored[gap.Topic.Name] {
			continue
		}

		waitingHelps = waitingHelps && gap.Cause.Failed && !gap.Cause.Final
		cause := sentenceOf(gap.Cause)
		if gap.Cause.Failed {
			cause = suggest.Join(cause, gap.Cause.Advice())
		}
		if gap.Cause.MissingACL != (inspect.ACL{}) {
			describe, settings := inspect.ACL{Operation: "DESCRIBE", ResourceType: "TOPIC"}, inspect.ACL{Operation: "DESCRIBE_CONFIGS", ResourceType: "TOPIC"}
			cause = suggest.Say("Grant coordsvc ", settings.Action(s.IAM), " on each internal topic.")
			if kind == inspect.GapPartitions {
				cause = suggest.Say("Grant coordsvc ", describe.Action(s.IAM), " and ", settings.Action(s.IAM), " on all three internal topics, even if Kafka hasn't created them yet.")
			}
		}

		names, causes = append(names, gap.Topic.Name), append(causes, cause)
	}

	if names == nil {
		return nil
	}
	return &Reason{
		Message:      message + english.And(names),
		Advice:       suggest.Join(causes...),
		WaitingHelps: waitingHelps,
		cause:        headlineCause,
		covers: func(gap inspect.Gap) bool {
			return gap.Kind == kind && gap.Topic != nil && slices.Contains(names, gap.Topic.Name)
		},
	}
}
