package verdict

import (
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// This file finds the doubts about user topics and their configs.

// unreadConfigs lists topics whose configs could not be read, all for the same cause.
type unreadConfigs struct {
	cause  inspect.Cause
	topics TopicList
}

func (s *Stop) noteUnreadConfigs(topic *inspect.UserTopic) {
	if topic.MinInSync > 0 || topic.NotSeen == nil || !s.isTopicInDoubt(topic.Name, *topic.NotSeen) {
		return
	}
	i := slices.IndexFunc(s.noConfigs, func(u unreadConfigs) bool { return u.cause == *topic.NotSeen })
	if i < 0 {
		i, s.noConfigs = len(s.noConfigs), append(s.noConfigs, unreadConfigs{cause: *topic.NotSeen})
	}
	s.noConfigs[i].topics.add(topic.Name, s.maySee(topic.Name))
}

// isInDoubtWithoutConfigs reports whether the verdict is in doubt after a read of topic configs has failed with the given
// cause. The ok-to-stop command always needs the configs if a broker is to stop. The is-whole command, which only checks
// the cluster's health, needs them in fewer cases (see [inspect.Facts.HealthNeedsConfigs]).
func (s *Stop) isInDoubtWithoutConfigs(cause inspect.Cause) bool {
	if !s.whole {
		return s.Brokers != nil
	}

	return cause.Failed && !cause.ZooKeeper && s.facts.HealthNeedsConfigs()
}

// isTopicInDoubt is like isInDoubtWithoutConfigs, but for the configs of one topic. While a reassignment adds replicas to
// the topic, is-whole needs min.insync.replicas on any Kafka version, to tell whether writes work without those replicas.
// Before Kafka 3.7, it needs that config for every topic.
func (s *Stop) isTopicInDoubt(topic string, cause inspect.Cause) bool {
	requestFailed := cause.Failed && !cause.ZooKeeper
	wasDenied := s.Strict && cause.MissingACL != inspect.ACL{}
	writesMayFail := s.whole && !s.ignored[topic] && (s.isGettingReplicas(topic) || s.facts.FullISRMayRejectWrites())
	return (requestFailed || wasDenied) && writesMayFail || s.isInDoubtWithoutConfigs(cause)
}

func (s *Stop) isGettingReplicas(topic string) bool {
	for _, move := range s.facts.Moves.ByTopic[topic] {
		if inspect.InProgress(move) && len(move.Adding) > 0 {
			return true
		}
	}
	return false
}

// concernedBrokers returns the brokers whose topics matter to the verdict. These are the stopping brokers, or all brokers
// if the command is "is-whole".
func (s *Stop) concernedBrokers() []int32 {
	if s.whole {
		return s.facts.Brokers
	}
	return s.Brokers
}

// hiddenTopics returns the topics that ACLs hide from coordsvc. It considers only topics with a replica on a broker that
// the user wants to stop. For the is-whole command, it considers all brokers.
func (s *Stop) hiddenTopics() (topics []string) {
	for _, node := range s.concernedBrokers() {
		topics = append(topics, s.facts.Visibility[node].Hidden...)
	}
	return distinct(topics)
}

// topicDoubts returns what coordsvc could not check about user topics and their configs. As a rule, a failed request makes
// the verdict Unknown, and so does a missing permission unless the caller has passed --no-strict.
func (s *Stop) topicDoubts() (doubts []doubt) {
	add := func(kind inspect.GapKind, fact string, cause inspect.Cause, decides bool) {
		cause = cause.For(s.IAM)
		if !slices.ContainsFunc(doubts, func(d doubt) bool { return d.Fact == fact && d.Cause == cause }) {
			doubts = append(doubts, doubt{inspect.Gap{Kind: kind, Fact: fact, Cause: cause}, decides})
		}
	}

	if s.facts.DefaultsNotSeen.Failed && s.isInDoubtWithoutConfigs(s.facts.DefaultsNotSeen) {
		add(inspect.GapTopicSettings, "the default min.insync.replicas of every broker", s.facts.DefaultsNotSeen, true)
	}
	if why := s.facts.HostsNotSeen; why != (inspect.Cause{}) && !s.Ignored.everyTopic {
		deniedButWanted := s.Strict && why == inspect.DescribeTopics
		observers := filter(s.Nodes, s.facts.OnlyObserves)
		add(inspect.GapTopics, "whether node "+english.Or(observers)+" hosts replicas of any topic", why, why.Failed || deniedButWanted)
	}
	if !s.readsTopics() {
		return doubts
	}

	hidden := filter(s.hiddenTopics(), func(topic string) bool { return !s.ignored[topic] })
	noList := s.facts.TopicsNotSeen != (inspect.Cause{})
	switch {
	case noList && !s.Ignored.everyTopic:
		add(inspect.GapTopics, "the user topics", s.facts.TopicsNotSeen, true)
	case noList && !s.ignored[remoteLogMetadata]: // most clusters don't have this topic, so --no-strict accepts the doubt
		add(inspect.GapTopics, "whether topic "+remoteLogMetadata+" exists", s.facts.TopicsNotSeen, s.Strict)
	case slices.Equal(hidden, []string{remoteLogMetadata}):
		add(inspect.GapTopics, "topic "+remoteLogMetadata, inspect.DescribeTopics, s.Strict)
	case hidden != nil:
		add(inspect.GapTopics, english.Count(len(hidden), "topic")+" hidden by ACLs", inspect.DescribeTopics, s.Strict)
	}

	for _, node := range s.concernedBrokers() {
		if s.Ignored.everyTopic { // the pattern * also covers topics whose names coordsvc doesn't know
			break
		}
		switch v := s.facts.Visibility[node]; {
		case v.Unlisted.Failed && slices.Contains(s.unresponsive, node): // the rules for such brokers name the cause
		case v.NoACLs:
			add(inspect.GapTopics, "topics that the brokers may hide", v.Unlisted, s.Strict && !v.Likely)
		case v.Likely:
			wasDenied := v.Unlisted.MissingACL != inspect.ACL{}
			lacksQuorum := s.facts.Quorum.ZooKeeper // with KRaft, the same missing ACL hides the quorum, which has its own rule
			add(inspect.GapTopics, deniedTopics, v.Unlisted, s.Strict && wasDenied && lacksQuorum)
		case v.Unlisted != inspect.Cause{}:
			add(inspect.GapTopics, "topics that ACLs may hide", v.Unlisted, s.Strict)
		}
	}

	for _, u := range s.noConfigs {
		add(inspect.GapTopicSettings, "min.insync.replicas of "+u.topics.String(), u.cause, s.Strict || u.cause.Failed)
	}
	return doubts
}
