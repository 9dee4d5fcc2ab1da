package verdict

import (
	"slices"
	"strings"
	"sync"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// Options are the parameters of ok-to-stop and is-whole, except for the list of nodes. The API's OkToStopRequest documents
// the fields that have no comment here.
type Options struct {
	// Cluster is the cluster's name in coordsvc's settings, or "" if it has no name.
	Cluster       string
	Strict        bool
	IgnoreTopics  []string // each must pass CheckPattern
	IgnoreBrokers []int32
	IgnoreQuorum  bool

	IgnorePartitionCount bool
	// IAM is true if advice about missing permissions should refer to Amazon MSK's IAM actions instead of Kafka ACLs.
	IAM bool
	// ByRack reports that the caller selected the nodes by their rack.
	ByRack bool
	// ByHost reports that the caller named a whole machine, which is a host without a port.
	ByHost bool
	// MayShareHost lists the brokers that may go down with a named host, although they advertise another name. Only
	// the controller on that host may be among the nodes to stop.
	MayShareHost []int32
	// MaySee reports whether the caller may see the name of a user topic. Nil allows all names.
	MaySee func(topic string) bool
}

// A Judge decides whether nodes may stop, or whether the cluster is healthy, from one snapshot of the cluster's state.
type Judge struct {
	Options

	facts   *inspect.Facts
	ignored map[string]bool // the names of the ignored topics
	used    map[string]bool // the ignore patterns that match at least one topic; always includes "*"

	failingBrokers partitions.Nodes              // brokers that Metadata lists, but that are down or not responding
	lostLeaders    func() partitions.LostLeaders // computed on first use, because it scans all partitions
	byBroker       map[int32][]position          // the user partitions on each broker; nil until IndexByBroker is called
	resilient      []resilientTopics             // for each of facts.Brokers, totals of the topics that byBroker leaves out
}

// NewJudge returns a Judge. The caller must first run [inspect.Inspector.Complete] on facts, with all brokers that the
// Judge will be asked about. Matching the --ignore-topic patterns against all topics can be slow. So NewJudge regularly
// calls checkInterrupt, and gives up if checkInterrupt returns an error.
func NewJudge(facts *inspect.Facts, options Options, checkInterrupt func() error) (*Judge, error) {
	j := &Judge{Options: options, facts: facts, ignored: map[string]bool{}, used: map[string]bool{everyTopic: true}}
	j.failingBrokers = facts.Evidence.In(partitions.BrokerDown, partitions.BrokerSilent).Where(facts.Brokers.Has)
	j.lostLeaders = sync.OnceValue(facts.LostLeaders)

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
	if facts.TopicsNotSeen != (inspect.Cause{}) { // the topics could not be listed, so assume that remoteLogMetadata exists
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
		// The report shows whether a pattern matched a topic. By trying "a*", then "ab*" and so on, a caller
		// could spell out a secret name. So match patterns only against names that the caller may see. A plain
		// "*" is exempt, because it reveals no letters.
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

	// Only an --ignore-topic pattern that begins with __ can match Kafka's own topics. Without this rule, "*" would make the
	// verdict overlook an outage of consumer groups or of tiered storage.
	j.ignoreMatches(distinct(own), filter(j.IgnoreTopics, func(pattern string) bool { return strings.HasPrefix(pattern, "__") }))
	for topics := range slices.Chunk(visible, maxMatcherNames) {
		if err := checkInterrupt(); err != nil {
			return nil, err
		}
		j.ignoreMatches(topics, j.IgnoreTopics)
	}
	return j, nil
}

// everyTopic is the pattern for all user topics, even those that coordsvc cannot see.
const everyTopic = "*"

// remoteLogMetadata is the topic in which tiered storage tracks its segments. Kafka doesn't mark it as internal, and no
// coordinator uses it, so [inspect.Facts] lists it among the user topics.
const remoteLogMetadata = "__remote_log_metadata"

// isKafkasOwn reports whether Kafka itself writes a topic. Checking for the prefix __ would be wrong, because user topics
// may have it too.
func isKafkasOwn(topic string) bool { return inspect.IsInternal(topic) || topic == remoteLogMetadata }

func (j *Judge) ignore(topic, pattern string) {
	j.ignored[topic] = true
	j.used[pattern] = true
}

// ignoreMatches marks the topics that match a pattern as ignored. The caller must pass at most maxMatcherNames topics.
func (j *Judge) ignoreMatches(topics, patterns []string) {
	b := newMatcher(topics)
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

// Ignored lists what the --ignore flags have excluded from a verdict.
type Ignored struct {
	// Topics are the topics that the check skipped because of --ignore-topic. For ok-to-stop, only topics with a replica on
	// a broker that will or may stop are listed. For is-whole, the list covers the entire cluster.
	Topics  TopicList
	Brokers []int32
	Quorum  bool

	PartitionCount bool

	everyTopic bool
}

// String returns a list such as "2 topics, broker 7 and the controller quorum", or "". It lists user topics and Kafka's
// own topics separately, so that neither kind hides the other behind "and 1 more".
func (i Ignored) String() string {
	own := TopicList{Names: filter(i.Topics.Names, isKafkasOwn)}
	own.Count = len(own.Names)
	user := TopicList{Names: filter(i.Topics.Names, func(topic string) bool { return !isKafkasOwn(topic) })}
	user.Count = i.Topics.Count - own.Count

	var parts []string
	if i.everyTopic {
		parts = append(parts, "all user topics")
	} else if user.Count > 0 {
		parts = append(parts, user.String())
	}
	if own.Count > 0 {
		parts = append(parts, own.String())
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
