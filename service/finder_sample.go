package service

import (
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A sample is a subset of a call's keys, which the Finder looks up in place of all the keys. It has at least two keys
// from each partition of the internal topic, if the call has that many. This works because all keys of a partition
// have the same coordinator: the partition's leader.
type sample struct {
	topic      []partitions.Partition // the partitions of the internal topic, as Metadata lists them
	partitions []int32                // the partition of each key of the call
	chosen     []int                  // the keys of the sample, as indexes into the call's keys
}

// maxChance is the highest acceptable probability that a [sample] is confirmed by luck. Even if the brokers hash keys
// differently from coordsvc, each sampled key could happen to get the expected coordinator (see [sample.proves]).
const maxChance = 1e-9

// newSample chooses a few keys from each partition, so that the Finder needn't look up all keys. The sample must be large
// enough to show that coordsvc and the brokers hash keys alike (see [sample.proves]). If that takes more than half of the
// keys, or is not possible at all, newSample returns nil.
func newSample(t kafkawire.KeyType, keys []string, topic []partitions.Partition) *sample {
	s := &sample{topic: topic, partitions: make([]int32, len(keys))}
	for i, key := range keys {
		s.partitions[i] = partitions.Of(t, key, int32(len(topic)))
	}
	for perPartition := 2; 2*len(s.chosen) <= len(keys); perPartition *= 2 {
		before := len(s.chosen)
		s.choose(t, keys, perPartition)
		if s.proves(s.chosen) && 2*len(s.chosen) <= len(keys) {
			return s
		}
		if len(s.chosen) == before {
			break // the call has no more distinct keys
		}
	}
	return nil
}

// choose puts up to perPartition distinct keys of each partition into the sample.
//
// The sample should reveal whether the internal topic has gained partitions since s.topic was read. So the preferred keys
// are those that would land in different partitions if the partition count doubled. In a topic that has grown, such keys
// are likely to get different coordinators.
func (s *sample) choose(t kafkawire.KeyType, keys []string, perPartition int) {
	chosen := make([][]int, len(s.topic)) // by partition
	s.chosen = nil
	for _, apart := range []bool{true, false} {
		for i, key := range keys {
			have := chosen[s.partitions[i]]
			if len(have) >= perPartition || slices.ContainsFunc(have, func(j int) bool { return keys[j] == key }) {
				continue
			}
			if apart && len(have) > 0 {
				last, twice := keys[have[len(have)-1]], int32(2*len(s.topic))
				if partitions.Of(t, key, twice) == partitions.Of(t, last, twice) {
					continue
				}
			}
			chosen[s.partitions[i]] = append(have, i)
			s.chosen = append(s.chosen, i)
		}
	}
}

// proves reports whether enough keys are confirmed to conclude that the brokers and coordsvc assign keys to partitions in
// the same way. A key is confirmed if its coordinator is the leader of the partition that coordsvc computed for it.
// confirmedKeys holds indexes into the call's keys.
//
// One confirmed key is weak evidence. With 3 brokers that lead equally many partitions, even a wrongly computed partition
// has the right leader one time in three. The result is true only if the chance of such luck for all the confirmed keys is
// at most maxChance.
func (s *sample) proves(confirmedKeys []int) bool {
	led := map[int32]int{}
	for i := range s.topic {
		led[s.topic[i].Leader]++
	}
	chance := 1.0
	for _, at := range confirmedKeys {
		chance *= float64(led[s.leader(at)]) / float64(len(s.topic))
	}
	return chance <= maxChance
}

// leader returns the expected coordinator of a key, which is the leader of its partition. keyIndex is an index into the
// call's keys.
func (s *sample) leader(keyIndex int) int32 { return s.topic[s.partitions[keyIndex]].Leader }
