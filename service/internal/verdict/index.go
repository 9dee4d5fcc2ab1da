package verdict

import (
	"iter"
	"slices"

	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A position locates a partition of a user topic. topic is an index into Facts.UserTopics, and partition is the argument
// for [inspect.UserTopic.At].
type position struct{ topic, partition int32 }

// IndexByBroker speeds up later calls of [Judge.Stop] for single brokers. Without the index, a verdict for each broker
// would scan all partitions of the cluster once per broker.
func (j *Judge) IndexByBroker() {
	j.byBroker = map[int32][]position{}
	j.resilient = make([]resilientTopics, len(j.facts.Brokers))
	for t := range j.facts.UserTopics {
		if j.addIfResilient(&j.facts.UserTopics[t]) {
			continue
		}

		at := position{topic: int32(t)}
		for p := range j.facts.UserTopics[t].All() {
			for _, node := range p.Replicas {
				j.byBroker[node] = append(j.byBroker[node], at)
			}
			at.partition++
		}
	}
}

// resilientTopics adds up one broker's resilient topics, which are the topics that can lose any single broker without
// harm. In a healthy cluster nearly all topics are resilient, so these totals save the rules from checking each partition
// once per replica.
type resilientTopics struct {
	topics, partitions int
	last               *inspect.UserTopic
	reliesOn           []bool // whether a stop of this broker relies on each broker of facts.Brokers
}

// addIfResilient adds a topic to j.resilient if all its partitions are resilient, and reports whether it did. The rules
// must check any other topic partition by partition.
func (j *Judge) addIfResilient(topic *inspect.UserTopic) bool {
	if topic.MinInSync == 0 || j.ignored[topic.Name] {
		return false
	}
	for p := range topic.All() {
		if !j.isResilient(&p, topic.MinInSync) {
			return false
		}
	}

	var places []int
	for p := range topic.All() {
		places = places[:0]
		for _, node := range p.Replicas {
			place, _ := slices.BinarySearch(j.facts.Brokers, node)
			places = append(places, place)
		}

		for n, own := range places {
			totals := &j.resilient[own]
			totals.count(topic, len(j.resilient))
			for _, place := range places {
				if place != own || p.Replicas[n] == p.Leader {
					totals.reliesOn[place] = true
				}
			}
		}
	}
	return true
}

// isResilient reports whether all replicas of a partition are working and in sync, with at least one more than
// min.insync.replicas requires.
func (j *Judge) isResilient(p *partitions.Partition, minInSync int32) bool {
	for _, node := range p.Replicas {
		if !slices.Contains(p.InSync, node) || !j.runs(node) || j.failingBrokers.Has(node) {
			return false
		}
	}

	hasSpare := len(p.InSync) == len(p.Replicas) && len(p.InSync) > int(minInSync)
	return hasSpare && p.Leader >= 0 && len(p.Offline) == 0
}

// count adds one partition. The caller must add the partitions of a topic consecutively.
func (s *resilientTopics) count(topic *inspect.UserTopic, brokers int) {
	if s.reliesOn == nil {
		s.reliesOn = make([]bool, brokers)
	}
	if s.last != topic {
		s.last = topic
		s.topics++
	}
	s.partitions++
}

func (s *Stop) usesIndex() bool { return s.byBroker != nil && len(s.Brokers) == 1 }

// addResilientTopics adds the totals of the stopping broker's resilient topics, which concernedTopics leaves out.
func (s *Stop) addResilientTopics() {
	if !s.usesIndex() || !s.runs(s.Brokers[0]) {
		return
	}

	totals := &s.resilient[slices.Index(s.facts.Brokers, s.Brokers[0])]
	s.Topics.Checked += totals.topics
	s.Topics.CheckedPartitions += totals.partitions
	for place, relies := range totals.reliesOn {
		if relies {
			s.involved = s.involved.With(s.facts.Brokers[place])
		}
	}
}

// concernedTopics yields the topics that have a replica on a stopping broker, or all topics for is-whole. With each topic
// come the positions of at least those partitions that the stop concerns. That slice is valid only until the next
// iteration.
func (s *Stop) concernedTopics() iter.Seq2[*inspect.UserTopic, []position] {
	topics := s.facts.UserTopics
	if s.usesIndex() {
		return topicsAt(topics, s.byBroker[s.Brokers[0]])
	}

	return func(yield func(*inspect.UserTopic, []position) bool) {
		var all []position
		for t := range topics {
			topic := &topics[t]
			if !s.whole && !topic.IsOn(s.Brokers) {
				continue
			}

			all = all[:0]
			for p := range topic.Len() {
				all = append(all, position{int32(t), int32(p)})
			}
			if !yield(topic, all) {
				return
			}
		}
	}
}

// topicsAt groups sorted positions by topic.
func topicsAt(topics []inspect.UserTopic, positions []position) iter.Seq2[*inspect.UserTopic, []position] {
	return func(yield func(*inspect.UserTopic, []position) bool) {
		for rest := positions; len(rest) > 0; {
			size := 1
			for size < len(rest) && rest[size].topic == rest[0].topic {
				size++
			}

			if !yield(&topics[rest[0].topic], rest[:size]) {
				return
			}
			rest = rest[size:]
		}
	}
}
