package verdict

import (
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A Partition describes a partition of an internal topic, and what would happen to it if the brokers stopped as planned.
type Partition struct {
	placement

	Topic *inspect.Topic

	// NextLeader is the broker that would lead the partition after the planned stop, or [kafkawire.NoNode].
	NextLeader int32
	Fate       partitions.Fate
	// Keys is the number of groups or transactional ids in the partition. It is 0 if Fate is Stays, because coordsvc
	// counts keys only in partitions that would move or fail.
	Keys uint32
	// Counted reports that coordsvc has counted all keys of the partition. Otherwise Keys may be too low.
	Counted bool
}

// lacksListener reports whether the current leader, or the broker that would take over, lacks the listener that coordsvc
// uses.
func (p Partition) lacksListener() bool {
	return p.Hidden || p.Fate == partitions.NoCoordinator && p.NextLeader != kafkawire.NoNode
}

// Partitions is a list that is sorted by key type, and then by partition number.
type Partitions []Partition

// WithFate returns the partitions whose Fate (what happens to the partition if the brokers stop) is one of the given
// values. It returns nil if there are none.
func (list Partitions) WithFate(fates ...partitions.Fate) Partitions {
	return filter(list, func(p Partition) bool { return slices.Contains(fates, p.Fate) })
}

// Keys returns the total number of keys of one type in the partitions.
func (list Partitions) Keys(t kafkawire.KeyType) (n uint32) {
	for _, p := range list {
		if p.Topic.KeyType == t {
			n += p.Keys
		}
	}
	return n
}

// NotCounted returns the key types for which coordsvc could not count all keys, so [Partitions.Keys] may be too low. It
// omits share keys, which Kafka can't list at all.
func (list Partitions) NotCounted() (types []kafkawire.KeyType) {
	for _, p := range list {
		if !p.Counted && inspect.Listable(p.Topic.KeyType) {
			types = append(types, p.Topic.KeyType)
		}
	}
	return distinct(types)
}

// brokers applies a function to each partition, and returns the resulting node ids, sorted and without duplicates.
func (list Partitions) brokers(of func(Partition) []int32) (nodes []int32) {
	for _, p := range list {
		nodes = append(nodes, of(p)...)
	}
	return distinct(nodes)
}

// String says who uses the partitions, such as "51 groups and 3 transactional ids". An incomplete count gets the prefix
// "at least", and a count of 0 is left out. If both counts are 0, the text is like "the clients of 2 coordinator
// partitions".
func (list Partitions) String() string {
	var keys []string
	for _, t := range inspect.AllKeyTypes {
		switch n := int(list.Keys(t)); {
		case n == 0:
		case slices.Contains(list.NotCounted(), t):
			keys = append(keys, "at least "+english.Count(n, partitions.KeyNoun(t)))
		default:
			keys = append(keys, english.Count(n, partitions.KeyNoun(t)))
		}
	}
	if keys == nil {
		return "the clients of " + english.Count(len(list), "coordinator partition")
	}
	return english.And(keys)
}
