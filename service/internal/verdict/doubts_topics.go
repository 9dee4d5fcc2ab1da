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
	all := slices.Concat(s.defaultsDoubts(), s.observerDoubts())
	if s.readsTopics() {
		all = slices.Concat(all, s.listingDoubts(), s.visibilityDoubts(), s.configDoubts())
	}

	for _, d := range all {
		d.Cause = d.Cause.For(s.IAM)
		isSame := func(known doubt) bool { return known.Fact == d.Fact && known.Cause == d.Cause }
		if !slices.ContainsFunc(doubts, isSame) {
			doubts = append(doubts, d)
		}
	}
	return doubts
}

func topicsGap(fact string, cause inspect.Cause) inspect.Gap {
	return inspect.Gap{Kind: inspect.GapTopics, Fact: fact, Cause: cause}
}

func configsGap(fact string, cause inspect.Cause) inspect.Gap {
	return inspect.Gap{Kind: inspect.GapTopicSettings, Fact: fact, Cause: cause}
}

// defaultsDoubts returns a doubt if the request for the brokers' default configs has failed, and the verdict needs them.
func (s *Stop) defaultsDoubts() []doubt {
	why := s.facts.DefaultsNotSeen
	if !why.Failed || !s.isInDoubtWithoutConfigs(why) {
		return nil
	}
	return []doubt{{Gap: configsGap("the default min.insync.replicas of every broker", why), makesUnknown: true}}
}

// observerDoubts returns a doubt if a stopping node looks like a controller without a vote, but may be a broker.
func (s *Stop) observerDoubts() []doubt {
	why := s.facts.HostsNotSeen
	if why == (inspect.Cause{}) || s.Ignored.everyTopic {
		return nil
	}
	observers := filter(s.Nodes, s.facts.OnlyObserves)
	gap := topicsGap("whether node "+english.Or(observers)+" hosts replicas of any topic", why)
	deniedButWanted := s.Strict && why == inspect.DescribeTopics
	return []doubt{{Gap: gap, makesUnknown: why.Failed || deniedButWanted}}
}

// listingDoubts returns a doubt if coordsvc could not list the topics, or knows of topics that ACLs hide from the list.
func (s *Stop) listingDoubts() []doubt {
	why := s.facts.TopicsNotSeen
	noList := why != (inspect.Cause{})
	hidden := filter(s.hiddenTopics(), func(topic string) bool { return !s.ignored[topic] })

	switch {
	case noList && !s.Ignored.everyTopic:
		return []doubt{{Gap: topicsGap("the user topics", why), makesUnknown: true}}
	case noList && !s.ignored[remoteLogMetadata]: // most clusters don't have this topic, so --no-strict accepts the doubt
		return []doubt{{Gap: topicsGap("whether topic "+remoteLogMetadata+" exists", why), makesUnknown: s.Strict}}
	case slices.Equal(hidden, []string{remoteLogMetadata}):
		return []doubt{{Gap: topicsGap("topic "+remoteLogMetadata, inspect.DescribeTopics), makesUnknown: s.Strict}}
	case hidden != nil:
		fact := english.Count(len(hidden), "topic") + " hidden by ACLs"
		return []doubt{{Gap: topicsGap(fact, inspect.DescribeTopics), makesUnknown: s.Strict}}
	default:
		return nil
	}
}

// visibilityDoubts returns a doubt for each broker that may hide topics without coordsvc knowing their names.
func (s *Stop) visibilityDoubts() (doubts []doubt) {
	if s.Ignored.everyTopic { // the pattern * also covers topics whose names coordsvc doesn't know
		return nil
	}

	for _, node := range s.concernedBrokers() {
		switch v := s.facts.Visibility[node]; {
		case v.Unlisted.Failed && slices.Contains(s.unresponsive, node): // the rules for such brokers name the cause
		case v.NoACLs:
			gap := topicsGap("topics that the brokers may hide", v.Unlisted)
			doubts = append(doubts, doubt{Gap: gap, makesUnknown: s.Strict && !v.Likely})
		case v.Likely:
			wasDenied := v.Unlisted.MissingACL != inspect.ACL{}
			lacksQuorum := s.facts.Quorum.ZooKeeper // with KRaft, the same missing ACL hides the quorum, which has its own rule
			gap := topicsGap(deniedTopics, v.Unlisted)
			doubts = append(doubts, doubt{Gap: gap, makesUnknown: s.Strict && wasDenied && lacksQuorum})
		case v.Unlisted != inspect.Cause{}:
			gap := topicsGap("topics that ACLs may hide", v.Unlisted)
			doubts = append(doubts, doubt{Gap: gap, makesUnknown: s.Strict})
		}
	}
	return doubts
}

// configDoubts returns a doubt for each cause for which the configs of some topics could not be read.
func (s *Stop) configDoubts() (doubts []doubt) {
	for _, u := range s.noConfigs {
		gap := configsGap("min.insync.replicas of "+u.topics.String(), u.cause)
		doubts = append(doubts, doubt{Gap: gap, makesUnknown: s.Strict || u.cause.Failed})
	}
	return doubts
}
