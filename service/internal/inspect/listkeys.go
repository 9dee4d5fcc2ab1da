package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/internal/english"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A PlacedKey is a key, its coordinator and its partition.
type PlacedKey struct {
	Key
	Node int32
	// Partition is -1 if coordsvc cannot see the partitions.
	Partition int32
}

// ListKeys lists the groups or transactional ids of a cluster, each once. Brokers and indexes
// of partitions select keys, and empty lists select all. It returns a [*WrongBrokersError] for
// a broker that is not running, a [*WrongPartitionError], or [ErrNoTopic].
func (i *Inspector) ListKeys(ctx context.Context, t kafkawire.KeyType, brokers, indexes []int32) (keys []PlacedKey, gaps []Gap, err error) {
	view, err := i.View(ctx, t)
	if err != nil {
		return nil, nil, err
	}
	topic := &view.Topics[0]
	if topic.State == Missing {
		return nil, nil, ErrNoTopic
	}
	for _, node := range brokers {
		if !slices.Contains(view.Brokers, node) {
			return nil, nil, &WrongBrokersError{fmt.Sprintf("broker %d is not running; running brokers: %s", node, english.And(view.Brokers))}
		}
	}
	for _, p := range indexes {
		if topic.Size() > 0 && (p < 0 || p >= topic.Size()) {
			return nil, nil, &WrongPartitionError{fmt.Sprintf("%s has no partition %d; it has partitions 0 to %d", topic.Name, p, topic.Size()-1)}
		}
	}
	all := i.Keys(ctx, view, topic, topic.coordinators(view, brokers, indexes))
	_, gaps = topic.Count(all)
	gaps = slices.Concat(view.Gaps, gaps)
	if len(brokers) == 0 {
		gaps = append(gaps, topic.Leaderless(func(p *partitions.Partition) bool { return len(indexes) == 0 || slices.Contains(indexes, p.Index) })...)
	}
	gaps = append(gaps, i.HiddenKeys(ctx, view, topic)...)
	return topic.place(all, indexes), gaps, nil
}

// coordinators returns the brokers that may coordinate the selected keys.
func (t *Topic) coordinators(view *View, brokers, indexes []int32) []int32 {
	nodes := t.Leaders()
	if t.Size() == 0 {
		nodes = slices.Clone(view.Brokers)
	}
	return slices.DeleteFunc(nodes, func(node int32) bool {
		leads := len(indexes) == 0 || t.Size() == 0
		for i := range t.Partitions {
			leads = leads || t.Partitions[i].Leader == node && slices.Contains(indexes, t.Partitions[i].Index)
		}
		return !leads || len(brokers) > 0 && !slices.Contains(brokers, node)
	})
}

// place adds the partitions to the keys. A key that moves can be in the lists of two
// brokers, and appears once.
func (t *Topic) place(all []Keys, indexes []int32) []PlacedKey {
	var keys []PlacedKey
	for _, of := range all {
		for _, key := range of.List {
			placed := PlacedKey{Key: key, Node: of.Node, Partition: -1}
			if p := t.Of(key.ID); p != nil {
				placed.Partition = p.Index
			}
			if len(indexes) == 0 || slices.Contains(indexes, placed.Partition) {
				keys = append(keys, placed)
			}
		}
	}
	slices.SortFunc(keys, func(a, b PlacedKey) int { return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Node, b.Node)) })
	return slices.CompactFunc(keys, func(a, b PlacedKey) bool { return a.ID == b.ID })
}
