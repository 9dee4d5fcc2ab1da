package verdict

import (
	"iter"
	"slices"

	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A position locates a partition of a user topic. It holds the topic's index in Facts.UserTopics, and the partition's index
// for [inspect.UserTopic.At].
type position struct{ topic, partition int32 }

// IndexByBroker indexes the partitions of user topics by broker, which speeds up later calls of [Judge.Stop] for a single
// broker. Without the index, each such call scans all user topics of the cluster.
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

// resilientTopics counts the resilient topics on one broker. A topic is resilient if it can lose any single broker
// without harm. In a healthy cluster nearly all topics are, so a verdict uses these totals instead of checking their
// partitions one by one.
type resilientTopics struct {
	topics, partitions int
	last               *inspect.UserTopic
	reliesOn           []bool // reliesOn[i] is true if it is safe to stop the broker only while facts.Brokers[i] works
}

// addIfResilient adds a topic to the totals in j.resilient if the topic can lose any single broker without harm (see
// [Judge.isResilient]). It reports whether it added the topic. An ignored topic is never added, and neither is a topic
// whose min.insync.replicas is unknown.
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

// isResilient reports whether a partition has a leader and more replicas than min.insync.replicas, all of
// them working and in sync.
func (j *Judge) isResilient(p *partitions.Partition, minInSync int32) bool {
	for _, node := range p.Replicas {
		if !slices.Contains(p.InSync, node) || !j.runs(node) || j.failingBrokers.Has(node) {
			return false
		}
	}

	hasSpare := len(p.InSync) == len(p.Replicas) && len(p.InSync) > int(minInSync)
	return hasSpare && p.Leader >= 0 && len(p.Offline) == 0
}

// count adds one partition of the topic to the totals. The calls for one topic must be consecutive, or the topic is
// counted twice. clusterSize is the number of brokers.
func (s *resilientTopics) count(topic *inspect.UserTopic, clusterSize int) {
	if s.reliesOn == nil {
		s.reliesOn = make([]bool, clusterSize)
	}
	if s.last != topic {
		s.last = topic
		s.topics++
	}
	s.partitions++
}

func (s *Stop) usesIndex() bool { return s.byBroker != nil && len(s.Brokers) == 1 }

// addResilientTopics adds the stopping broker's resilient topics and their partitions to the totals in s.Topics. A
// resilient topic can safely lose any one broker, so it needs no further check. The counts come from
// [Judge.IndexByBroker], and are added only if that index exists and a single running broker stops.
func (s *Stop) addResilientTopics() {
	if !s.usesIndex() || !s.runs(s.Brokers[0]) {
		return
	}

	totals := &s.resilient[slices.Index(s.facts.Brokers, s.Brokers[0])]
	s.Topics.Checked += totals.topics
	s.Topics.CheckedPartitions += totals.partitions
	s.replicas += totals.partitions
	for place, relies := range totals.reliesOn {
		if relies {
			s.involved = s.involved.With(s.facts.Brokers[place])
		}
	}
}

// concernedTopics yields the user topics that the verdict must look at one by one, each with the positions of the
// partitions to check. The slice of positions is valid only until the next iteration.
func (s *Stop) concernedTopics() iter.Seq2[*inspect.UserTopic, []position] {
	topics := s.facts.UserTopics

	// The index from [Judge.IndexByBroker] leaves out the topics that can safely lose any one broker. They need no check
	// here, and [Stop.addResilientTopics] adds them to the totals.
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

			// Yield all partitions of the topic, even those that have no replica on a stopping broker.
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
