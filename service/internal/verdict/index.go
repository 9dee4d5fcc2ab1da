package verdict

import (
	"iter"

	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A position locates a partition: an index of Facts.UserTopics, and an argument of [inspect.UserTopic.At].
type position struct{ topic, partition int32 }

// IndexByBroker speeds up later calls of [Judge.Stop] for single brokers. Without the index, a verdict for each broker
// would scan all partitions of the cluster once per broker.
func (j *Judge) IndexByBroker() {
	j.byBroker = map[int32][]position{}
	for t := range j.facts.UserTopics {
		at := position{topic: int32(t)}
		for p := range j.facts.UserTopics[t].All() {
			for _, node := range p.Replicas {
				j.byBroker[node] = append(j.byBroker[node], at)
			}
			at.partition++
		}
	}
}

// concernedTopics returns the topics that have a replica on a stopping broker. The partitions of each topic include all
// that the stop concerns.
func (s *Stop) concernedTopics() iter.Seq2[*inspect.UserTopic, iter.Seq[partitions.Partition]] {
	topics := s.facts.UserTopics
	if s.byBroker != nil && len(s.Brokers) == 1 {
		return topicsAt(topics, s.byBroker[s.Brokers[0]])
	}
	return func(yield func(*inspect.UserTopic, iter.Seq[partitions.Partition]) bool) {
		for t := range topics {
			topic := &topics[t]
			if (s.whole || topic.IsOn(s.Brokers)) && !yield(topic, topic.All()) {
				return
			}
		}
	}
}

// topicsAt groups sorted positions by topic.
func topicsAt(topics []inspect.UserTopic, positions []position) iter.Seq2[*inspect.UserTopic, iter.Seq[partitions.Partition]] {
	return func(yield func(*inspect.UserTopic, iter.Seq[partitions.Partition]) bool) {
		var topic *inspect.UserTopic
		var group []position
		ofTopic := func(yield func(partitions.Partition) bool) {
			for _, at := range group {
				if !yield(topic.At(int(at.partition))) {
					return
				}
			}
		}
		for rest := positions; len(rest) > 0; rest = rest[len(group):] {
			size := 1
			for size < len(rest) && rest[size].topic == rest[0].topic {
				size++
			}
			topic = &topics[rest[0].topic]
			group = rest[:size]
			if !yield(topic, ofTopic) {
				return
			}
		}
	}
}
