package service

import (
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A sample is the subset of a call's keys that is looked up in place of all keys. It takes two or more keys from each
// partition, if the call has that many. It relies on the leader of a key's partition being the key's coordinator.
type sample struct {
	topic      []partitions.Partition // the partitions of the internal topic, as Metadata lists them
	partitions []int32                // the partition of each key of the call
	chosen     []int                  // the keys of the sample, as indexes into the call's keys
}

// maxChance is the highest acceptable probability that a sample gets the expected coordinators by coincidence, from
// brokers that assign keys to partitions differently than coordsvc does.
const maxChance = 1e-9

// newSample chooses enough keys to confirm that the brokers assign keys to partitions as coordsvc does (see proves). It
// returns nil if that takes more than half of the keys, or is not possible at all.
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

// choose puts up to perPartition distinct keys of each partition into the sample. It prefers keys that would be in
// different partitions if the topic had twice as many partitions. If partitions have just been added, such keys are
// likely to get different coordinators, which shows that s.topic is out of date.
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

// proves reports whether enough keys have their expected coordinator to rule out a coincidence, and so to show that the
// brokers assign keys to partitions as coordsvc does. The argument confirmed holds the indexes of those keys.
//
// If the brokers used another assignment, a key could still get the expected broker by chance. The probability is the
// fraction of the partitions that this broker leads. The product over all keys must not exceed maxChance.
func (s *sample) proves(confirmed []int) bool {
	led := map[int32]int{}
	for i := range s.topic {
		led[s.topic[i].Leader]++
	}
	chance := 1.0
	for _, at := range confirmed {
		chance *= float64(led[s.leader(at)]) / float64(len(s.topic))
	}
	return chance <= maxChance
}

// leader returns the expected coordinator of the call's key with this index.
func (s *sample) leader(key int) int32 { return s.topic[s.partitions[key]].Leader }
