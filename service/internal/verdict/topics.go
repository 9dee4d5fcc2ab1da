package verdict

import (
	"cmp"
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

const (
	// maxListed limits the number of topics in a report's lists, and maxNamed limits the number of names in one sentence.
	maxListed = 20
	maxNamed  = 3
)

// A TopicList counts topics, and keeps up to maxListed of their names. It omits names that coordsvc's policy hides from
// the caller.
type TopicList struct {
	Count int
	Names []string

	last string
}

// add counts a topic. It also keeps the name, if the topic is visible to the caller and the list has fewer than maxListed
// names. Consecutive calls for the same topic count only once.
func (l *TopicList) add(topic string, visible bool) {
	if topic == l.last {
		return
	}
	l.Count, l.last = l.Count+1, topic
	if visible && len(l.Names) < maxListed {
		l.Names = append(l.Names, topic)
	}
}

// String returns `topic "orders"`, `topics "a", "b", "c" and 5 more`, or "8 topics". It quotes the names of user topics,
// because they are often ordinary words.
func (l TopicList) String() string {
	if l.Names == nil {
		return english.Count(l.Count, "topic")
	}
	names := slices.Clone(l.Names)
	for n, name := range names {
		if !inspect.IsInternal(name) {
			names[n] = `"` + name + `"`
		}
	}
	return english.Form(l.Count, "topic ", "topics ") + english.Some(names, maxNamed, l.Count)
}

// A tally counts partitions that have the same kind of problem, and collects what the advice needs to know about them.
type tally struct {
	partitions   int
	topics       TopicList
	withObstacle TopicList // the topics that waiting won't help; see the type obstacle
	obstacle     obstacle
	awaited      []int32
	noListener   []int32 // current or future leaders that lack the listener that coordsvc uses
	failedDisk   bool
}

// String returns words such as `3 partitions of topic "orders"`.
func (t *tally) String() string {
	return english.Count(t.partitions, "partition") + " of " + t.topics.String()
}

// addTo counts one partition and its topic in the tally t. Unlike [Stop.tallyRisk], it doesn't record why the partition
// is at risk.
func (s *Stop) addTo(t *tally, topic string) {
	t.partitions++
	if topic != t.topics.last {
		t.topics.add(topic, s.maySee(topic))
	}
}

// tallyRisk adds an at-risk partition to the [tally] t, along with the cause, such as lagging replicas or a failed disk.
// The result is true if the risk may go away by itself.
func (s *Stop) tallyRisk(t *tally, topic string, p *placement, effect Effect) (waitingHelps bool) {
	s.addTo(t, topic)
	t.awaited = union(t.awaited, s.awaited(p))
	failedDisk := s.failedDisksOf(p) != nil
	t.failedDisk = t.failedDisk || failedDisk
	o := s.obstacleOf(p)
	if effect == Lagging || o == noObstacle {
		return !failedDisk
	}
	if o == noListener {
		t.noListener = union(t.noListener, p.ToStart())
	}
	t.obstacle = max(t.obstacle, o)
	if topic != t.withObstacle.last {
		t.withObstacle.add(topic, s.maySee(topic))
	}
	return false
}

// UserTopics says what would happen to user topics if the requested brokers stopped.
type UserTopics struct {
	// Checked and CheckedPartitions count the topics and partitions that have a replica on a stopping broker. For the
	// "is-whole" command, which has no stopping brokers, they cover the entire cluster. Ignored topics are left out.
	Checked, CheckedPartitions int
	// Affected counts the topics with an [Effect] other than NoEffect. AtRisk counts the topics whose Effect
	// is WritesFail or worse.
	Affected, AtRisk int
	// Worst lists up to maxListed affected topics whose names the caller may see, worst first.
	Worst []AffectedTopic

	tallies [effects]tally
}

// Total returns how many topics and partitions have the effect e.
func (t *UserTopics) Total(e Effect) (topics, partitions int) {
	return t.tallies[e].topics.Count, t.tallies[e].partitions
}

// An AffectedTopic is a user topic that is already in trouble, or that stopping the brokers would harm. Effect is the
// worst effect on any of its partitions.
type AffectedTopic struct {
	Name   string
	Effect Effect
	// Partitions is the number of partitions that have this effect, and Example is the first such partition.
	Partitions int
	Example    partitions.Partition
	// Needed is the number of in-sync replicas that the example partition needs for a write, or 0 if it is not known.
	Needed       int
	WaitingHelps bool
}

func (s *Stop) addUserTopics() {
	s.addResilientTopics()
	for topic, list := range s.concernedTopics() {
		if s.ignored[topic.Name] {
			s.Ignored.Topics.add(topic.Name, s.maySee(topic.Name))
			for _, at := range list {
				s.countReplicas(new(topic.At(int(at.partition))))
			}
		} else {
			s.addUserTopic(topic, list)
		}
	}
}

// rank inserts a topic into the sorted list t.Worst, and cuts the list to maxListed entries. In a tie, the topic that was
// added first stays ahead.
func (t *UserTopics) rank(a AffectedTopic) {
	at := slices.IndexFunc(t.Worst, func(b AffectedTopic) bool {
		return cmp.Or(cmp.Compare(a.Effect, b.Effect), cmp.Compare(a.Partitions, b.Partitions)) > 0
	})
	if at < 0 {
		at = len(t.Worst)
	}
	t.Worst = slices.Insert(t.Worst, at, a)
	t.Worst = t.Worst[:min(len(t.Worst), maxListed)]
}

func (s *Stop) addUserTopic(topic *inspect.UserTopic, list []position) {
	s.Topics.Checked++
	s.noteUnreadConfigs(topic)

	worst := AffectedTopic{Name: topic.Name, WaitingHelps: true}
	moves := s.facts.Moves.ByTopic[topic.Name]
	for _, at := range list {
		partition := topic.At(int(at.partition))
		if !s.concerns(&partition) {
			continue
		}

		s.Topics.CheckedPartitions++
		s.countReplicas(&partition)
		p := placement{partition, topic.MinInSync, topic.Unclean, moves[partition.Index]}
		effect := s.effectOn(&p)
		s.notePartition(topic.Name, &p, effect)
		if effect == NoEffect {
			continue
		}

		worst.WaitingHelps = s.tallyRisk(&s.Topics.tallies[effect], topic.Name, &p, effect) && worst.WaitingHelps
		if effect > worst.Effect {
			worst.Effect, worst.Partitions, worst.Example, worst.Needed = effect, 0, partition, p.Required(topic.MinInSync)
		}
		if effect == worst.Effect {
			worst.Partitions++
		}
	}

	if worst.Effect == NoEffect {
		return
	}
	s.Topics.Affected++
	if worst.Effect >= WritesFail {
		s.Topics.AtRisk++
	}
	if s.maySee(topic.Name) {
		s.Topics.rank(worst)
	}
}
