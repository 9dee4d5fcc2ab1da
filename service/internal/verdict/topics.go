package verdict

import (
	"cmp"
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

const (
	// maxListed is the number of topics in a list of a report, and maxNamed that in a sentence.
	maxListed = 20
	maxNamed  = 3
)

// A TopicList counts topics, and keeps the first names that the caller may see.
type TopicList struct {
	Count int
	Names []string

	last string
}

// add counts a topic once if all its partitions come in a row.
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

// A tally adds up the partitions with one effect.
type tally struct {
	partitions int
	topics     TopicList
	lasting    TopicList // waiting does not help them
	obstacle   obstacle
	awaited    []int32
	noListener []int32 // leaders, now or after the stop, that lack the listener of coordsvc
	failedDisk bool
}

// String returns `3 partitions of topic "orders"`.
func (t *tally) String() string {
	return english.Count(t.partitions, "partition") + " of " + t.topics.String()
}

// addTo adds a partition only to the numbers of a tally.
func (s *Stop) addTo(t *tally, topic string) {
	t.partitions++
	if topic != t.topics.last {
		t.topics.add(topic, s.maySee(topic))
	}
}

// count adds a partition to a tally, and reports whether waiting helps it.
func (s *Stop) count(t *tally, topic string, p *placement, effect Effect) (waitingHelps bool) {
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
	if topic != t.lasting.last {
		t.lasting.add(topic, s.maySee(topic))
	}
	return false
}

// UserTopics says what a stop does to the topics of users.
type UserTopics struct {
	// Checked and CheckedPartitions have a replica on the stopping brokers.
	Checked, CheckedPartitions int
	// Affected is the number of topics with any effect, and AtRisk of those that would fail.
	Affected, AtRisk int
	// Worst has the first topics that the caller may see, worst first.
	Worst []AffectedTopic

	tallies [effects]tally
}

// Total returns how many topics and partitions have an effect.
func (t *UserTopics) Total(e Effect) (topics, partitions int) {
	return t.tallies[e].topics.Count, t.tallies[e].partitions
}

// An AffectedTopic has the worst effect on one topic.
type AffectedTopic struct {
	Name   string
	Effect Effect
	// Partitions is the number of those with the effect, and Example is the first of them.
	Partitions int
	Example    partitions.Partition
	// Needed is the number of in-sync replicas that Example needs, or 0 if it is not known.
	Needed       int
	WaitingHelps bool
}

func (s *Stop) addUserTopics() {
	s.addSoundTopics()
	for topic, list := range s.concernedTopics() {
		if s.ignored[topic.Name] {
			s.Ignored.Topics.add(topic.Name, s.maySee(topic.Name))
		} else {
			s.addUserTopic(topic, list)
		}
	}
}

// rank adds a topic to Worst, if it is among the worst. Of equal topics, the earlier one comes first.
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
	s.noteSettings(topic)
	worst := AffectedTopic{Name: topic.Name, WaitingHelps: true}
	moves := s.facts.Moves.ByTopic[topic.Name]
	for _, at := range list {
		partition := topic.At(int(at.partition))
		if !s.concerns(&partition) {
			continue
		}
		s.Topics.CheckedPartitions++
		p := placement{partition, topic.MinInSync, topic.Unclean, moves[partition.Index]}
		effect := s.effectOn(&p)
		s.note(topic.Name, &p, effect)
		if effect == NoEffect {
			continue
		}
		worst.WaitingHelps = s.count(&s.Topics.tallies[effect], topic.Name, &p, effect) && worst.WaitingHelps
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
