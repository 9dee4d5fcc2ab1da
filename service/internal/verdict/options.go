package verdict

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/keytext"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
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

// validPattern has the characters and the length of Kafka's topic names, and the wildcards.
var validPattern = regexp.MustCompile(`^[a-zA-Z0-9._*?-]{1,249}$`)

// CheckPattern returns an error for a pattern that no topic can match.
func CheckPattern(pattern string) error {
	if validPattern.MatchString(pattern) {
		return nil
	}
	const shownBytes = 60
	return fmt.Errorf("%s is not a topic name or a pattern; write * for any text and ? for one character, as in scratch-*",
		keytext.Quote(keytext.Shorten(pattern, shownBytes)))
}

// A Judge answers questions about one set of facts.
type Judge struct {
	Options

	facts   *inspect.Facts
	ignored map[string]bool // topics, by name
	used    map[string]bool // patterns that match a topic
}

// NewJudge takes facts that are complete for every broker that it will judge.
func NewJudge(facts *inspect.Facts, options Options) *Judge {
	j := &Judge{Options: options, facts: facts, ignored: map[string]bool{}, used: map[string]bool{everyTopic: true}}
	if len(j.IgnoreTopics) == 0 {
		return j
	}
	for _, topic := range facts.Topics {
		// A star alone must not give up the groups.
		j.ignore(topic.Name, func(pattern string) bool { return strings.HasPrefix(pattern, "__") && matches(pattern, topic.Name) })
	}
	// Patterns could spell out a name letter by letter. So they match only names that the caller may see.
	for _, topic := range facts.UserTopics {
		visible := j.maySee(topic.Name)
		j.ignore(topic.Name, func(pattern string) bool { return pattern == everyTopic || visible && matches(pattern, topic.Name) })
	}
	for _, v := range facts.Visibility {
		for _, topic := range v.Hidden {
			j.ignore(topic, func(pattern string) bool { return pattern == everyTopic || pattern == topic && j.maySee(topic) })
		}
	}
	return j
}

// everyTopic is the pattern for all topics of users, even those that coordsvc cannot see.
const everyTopic = "*"

func (j *Judge) ignore(topic string, match func(pattern string) bool) {
	for _, pattern := range j.IgnoreTopics {
		if match(pattern) {
			j.ignored[topic], j.used[pattern] = true, true
		}
	}
}

func matches(pattern, topic string) bool {
	ok, _ := path.Match(pattern, topic) // CheckPattern refuses what path does not accept
	return ok
}

func (j *Judge) maySee(topic string) bool {
	return j.MaySee == nil || inspect.IsInternal(topic) || j.MaySee(topic)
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

// String returns "topic scratch, broker 7 and the quorum", or "".
func (i Ignored) String() string {
	var parts []string
	if i.everyTopic {
		parts = append(parts, "all topics of users")
	}
	if i.Topics.Count > 0 && (!i.everyTopic || slices.ContainsFunc(i.Topics.Names, inspect.IsInternal)) {
		parts = append(parts, i.Topics.String())
	}
	if i.Brokers != nil {
		parts = append(parts, english.Brokers(i.Brokers))
	}
	if i.Quorum {
		parts = append(parts, "the quorum")
	}
	if i.PartitionCount {
		parts = append(parts, "the number of partitions of internal topics")
	}
	return english.And(parts)
}
