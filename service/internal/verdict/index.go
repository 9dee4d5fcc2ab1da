package verdict

import (
	"iter"
	"slices"

	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A position locates a partition: an index of Facts.UserTopics, and an argument of [inspect.UserTopic.At].
type position struct{ topic, partition int32 }

// IndexByBroker speeds up later calls of [Judge.Stop] for single brokers. Without the index, a verdict for each broker
// would scan all partitions of the cluster once per broker.
func (j *Judge) IndexByBroker() {
	j.byBroker = map[int32][]position{}
	j.sound = make([]soundTopics, len(j.facts.Brokers))
	for t := range j.facts.UserTopics {
		if j.addIfSound(&j.facts.UserTopics[t]) {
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

// soundTopics adds up the topics of one broker that can lose any single broker without an effect. In a healthy cluster,
// these are nearly all topics, so the rules need not see each of their partitions once per replica.
type soundTopics struct {
	topics, partitions int
	last               *inspect.UserTopic
	reliesOn           []bool // in the order of facts.Brokers
}

// addIfSound adds a topic to j.sound, unless the rules must see it.
func (j *Judge) addIfSound(topic *inspect.UserTopic) bool {
	if topic.MinInSync == 0 || j.ignored[topic.Name] {
		return false
	}
	for p := range topic.All() {
		if !j.isSound(&p, topic.MinInSync) {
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
			sound := &j.sound[own]
			sound.count(topic, len(j.sound))
			for _, place := range places {
				if place != own || p.Replicas[n] == p.Leader {
					sound.reliesOn[place] = true
				}
			}
		}
	}
	return true
}

// isSound reports whether all replicas of a partition work and are in sync, and it has one more than it needs.
func (j *Judge) isSound(p *partitions.Partition, minInSync int32) bool {
	for _, node := range p.Replicas {
		if !slices.Contains(p.InSync, node) || !j.runs(node) || j.failingBrokers.Has(node) {
			return false
		}
	}

	hasSpare := len(p.InSync) == len(p.Replicas) && len(p.InSync) > int(minInSync)
	return hasSpare && p.Leader >= 0 && len(p.Offline) == 0
}

// count adds one partition. All partitions of a topic must come in a row.
func (s *soundTopics) count(topic *inspect.UserTopic, brokers int) {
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

// addSoundTopics adds the topics that concernedTopics leaves out.
func (s *Stop) addSoundTopics() {
	if !s.usesIndex() || !s.runs(s.Brokers[0]) {
		return
	}

	sound := &s.sound[slices.Index(s.facts.Brokers, s.Brokers[0])]
	s.Topics.Checked += sound.topics
	s.Topics.CheckedPartitions += sound.partitions
	for place, relies := range sound.reliesOn {
		if relies {
			s.involved = s.involved.With(s.facts.Brokers[place])
		}
	}
}

// concernedTopics returns the topics that have a replica on a stopping broker. The positions of each topic include all
// partitions that the stop concerns, and are valid until the next topic.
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
