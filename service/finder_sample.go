package service

import (
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A sample is the keys of a call that stand for all of them: at least two of each partition. It
// expects that the leader of a key's partition coordinates the key.
type sample struct {
	topic      []partitions.Partition // as Metadata lists them
	partitions []int32                // of each key of the call
	chosen     []int                  // the keys of the sample, as indexes of the call's keys
}

// maxChance is the highest chance that we accept for brokers which assign keys to partitions by
// another rule than ours to confirm a sample.
const maxChance = 1e-9

// newSample chooses the keys. It returns nil if they would not save half of the requests.
func newSample(t kafkawire.KeyType, keys []string, topic []partitions.Partition) *sample {
	s := &sample{topic: topic, partitions: make([]int32, len(keys))}
	for i, key := range keys {
		s.partitions[i] = partitions.Of(t, key, int32(len(topic)))
	}
	for each := 2; 2*len(s.chosen) <= len(keys); each *= 2 {
		before := len(s.chosen)
		s.choose(t, keys, each)
		if s.proves(s.chosen) && 2*len(s.chosen) <= len(keys) {
			return s
		}
		if len(s.chosen) == before {
			break // there are no more keys that differ
		}
	}
	return nil
}

// choose takes up to so many different keys from each partition. It prefers keys that would be in
// different partitions if the topic had twice as many, because a broker may count new ones.
func (s *sample) choose(t kafkawire.KeyType, keys []string, each int) {
	chosen := make([][]int, len(s.topic)) // by partition
	s.chosen = nil
	for _, apart := range []bool{true, false} {
		for i, key := range keys {
			have := chosen[s.partitions[i]]
			if len(have) >= each || slices.ContainsFunc(have, func(j int) bool { return keys[j] == key }) {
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

// proves reports whether our rule is right if each of these keys has the coordinator that we expect.
// By another rule, a key would have it with the share of partitions that this broker leads. So a
// broker that leads few partitions proves much, and one that leads all proves nothing.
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

// leader returns the expected coordinator of a key of the call.
func (s *sample) leader(key int) int32 { return s.topic[s.partitions[key]].Leader }
