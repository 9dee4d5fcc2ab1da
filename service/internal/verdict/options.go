package verdict

import (
	"slices"
	"strings"
	"sync"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// Options are the parts of a question besides its nodes. OkToStopRequest describes them.
type Options struct {
	// Cluster is the name in the settings, or "".
	Cluster       string
	Strict        bool
	IgnoreTopics  []string // each must pass CheckPattern
	IgnoreBrokers []int32
	IgnoreQuorum  bool

	IgnorePartitionCount bool
	// IAM makes the advice name the actions of Amazon MSK instead of ACLs.
	IAM bool
	// ByRack reports that a rack chose the nodes.
	ByRack bool
	// MaySee reports whether the caller may see the name of a user's topic. Nil allows all names.
	MaySee func(topic string) bool
}

// A Judge answers questions about one set of facts.
type Judge struct {
	Options

	facts   *inspect.Facts
	ignored map[string]bool // topics, by name
	used    map[string]bool // patterns that match a topic

	failingBrokers partitions.Nodes              // Metadata lists them, but they are down or silent
	lostLeaders    func() partitions.LostLeaders // reads all partitions, so only on demand
	oddBrokers     []string                      // warnings that are the same for every stop
	byBroker       map[int32][]position          // nil without IndexByBroker
	sound          []soundTopics                 // in the order of facts.Brokers; these topics are not in byBroker
}

// NewJudge takes facts that are complete for every broker that it will judge. It calls interrupted
// while it compares patterns and topics, and returns the first error.
func NewJudge(facts *inspect.Facts, options Options, interrupted func() error) (*Judge, error) {
	j := &Judge{Options: options, facts: facts, ignored: map[string]bool{}, used: map[string]bool{everyTopic: true}}
	j.failingBrokers = facts.Evidence.In(partitions.BrokerDown, partitions.BrokerSilent).Where(facts.Brokers.Has)
	j.lostLeaders = sync.OnceValue(facts.LostLeaders)
	j.oddBrokers = j.oddIgnoredBrokers()
	if len(j.IgnoreTopics) == 0 {
		return j, nil
	}
	given := map[string]bool{}
	for _, pattern := range j.IgnoreTopics {
		given[pattern] = true
	}
	var own, visible []string
	for _, topic := range facts.Topics {
		own = append(own, topic.Name)
	}
	if facts.TopicsNotSeen != (inspect.Cause{}) { // the topic may exist
		own = append(own, remoteLogMetadata)
	}
	for _, topic := range facts.UserTopics {
		if isKafkasOwn(topic.Name) {
			own = append(own, topic.Name)
			continue
		}
		if given[everyTopic] {
			j.ignore(topic.Name, everyTopic)
		}
		// Patterns could spell out a name letter by letter. So they match only names that the caller may see.
		if j.maySee(topic.Name) {
			visible = append(visible, topic.Name)
		}
	}
	for _, v := range facts.Visibility {
		for _, topic := range v.Hidden {
			if isKafkasOwn(topic) {
				own = append(own, topic)
				continue
			}
			if given[everyTopic] {
				j.ignore(topic, everyTopic)
			}
			if given[topic] && j.maySee(topic) {
				j.ignore(topic, topic)
			}
		}
	}
	// A star alone must not give up the groups, or tiered storage.
	j.ignoreMatches(distinct(own), filter(j.IgnoreTopics, func(pattern string) bool { return strings.HasPrefix(pattern, "__") }))
	for topics := range slices.Chunk(visible, batchSize) {
		if err := interrupted(); err != nil {
			return nil, err
		}
		j.ignoreMatches(topics, j.IgnoreTopics)
	}
	return j, nil
}

// everyTopic is the pattern for all user topics, even those that coordsvc cannot see.
const everyTopic = "*"

// remoteLogMetadata is the topic in which tiered storage tracks its segments. Kafka doesn't mark it as internal, and it
// stores no keys, so the facts have it among the user topics.
const remoteLogMetadata = "__remote_log_metadata"

// isKafkasOwn reports whether Kafka itself writes a topic. The prefix __ doesn't show that, because users may use it too.
func isKafkasOwn(topic string) bool { return inspect.IsInternal(topic) || topic == remoteLogMetadata }

func (j *Judge) ignore(topic, pattern string) {
	j.ignored[topic] = true
	j.used[pattern] = true
}

// ignoreMatches takes at most batchSize topics.
func (j *Judge) ignoreMatches(topics, patterns []string) {
	b := newBatch(topics)
	var matched nameSet
	for _, pattern := range patterns {
		if found := b.match(pattern); found != 0 {
			j.used[pattern] = true
			matched |= found
		}
	}
	for n, topic := range topics {
		if matched&(1<<n) != 0 {
			j.ignored[topic] = true
		}
	}
}

func (j *Judge) maySee(topic string) bool {
	return j.MaySee == nil || isKafkasOwn(topic) || j.MaySee(topic)
}

// Ignored is what the exceptions left out of a verdict.
type Ignored struct {
	// Topics are those with a replica on the stopping brokers.
	Topics  TopicList
	Brokers []int32
	Quorum  bool

	PartitionCount bool

	everyTopic bool
}

// String returns a list such as "2 topics, broker 7 and the controller quorum", or "".
func (i Ignored) String() string {
	var parts []string
	if i.everyTopic {
		parts = append(parts, "all user topics")
	}
	if i.Topics.Count > 0 && (!i.everyTopic || slices.ContainsFunc(i.Topics.Names, isKafkasOwn)) {
		parts = append(parts, i.Topics.String())
	}
	if i.Brokers != nil {
		parts = append(parts, english.Brokers(i.Brokers))
	}
	if i.Quorum {
		parts = append(parts, "the controller quorum")
	}
	if i.PartitionCount {
		parts = append(parts, "the internal topics' partition count")
	}
	return english.And(parts)
}
