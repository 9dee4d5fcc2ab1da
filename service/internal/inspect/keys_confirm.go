package inspect

import (
	"context"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A broker lists only the keys of the partitions that it serves at that moment, and returns no error for the others. So a
// list is complete only if the broker served its partitions both before and after it. [Inspector.keysOf] checks before the
// list, and this file checks afterward.

var leadersMoved = Cause{Text: "leaders were moving while it listed them; try again"}

// confirmList checks that a broker still serves its partitions, now that its list has arrived. If it doesn't, or if the
// check fails, confirmList sets k.Incomplete.
func (i *Inspector) confirmList(ctx context.Context, view *View, topic *Topic, k *Keys) {
	isTooOld := topic.partitionsWithResponse(k.Node, partitions.CannotTell) != nil
	if k.isCutShort() || isTooOld {
		return
	}
	if k.probeDenied {
		i.confirmByMetadata(ctx, view, topic, k)
		return
	}
	if k.Incomplete != (Cause{}) {
		return
	}

	why, refusedAtFirst := i.askLeader(ctx, view, topic, k.Node)
	k.checkServing(topic, why, false)
	if refusedAtFirst && k.Incomplete == (Cause{}) {
		k.Incomplete = leadersMoved
	}
}

// confirmByMetadata checks that a broker still leads its partitions, for when ACLs deny the better check of whether it
// serves them. It skips old Kafka versions, where each broker would have to return all topics.
func (i *Inspector) confirmByMetadata(ctx context.Context, view *View, topic *Topic, k *Keys) {
	if view.version < internalTopicsByName {
		return
	}

	types := []kafkawire.KeyType{topic.KeyType}
	m, err := askNode(ctx, i.cluster, k.Node, func(ctx context.Context, lease *pool.Lease) (*metadata, error) {
		return sendMetadata(ctx, lease, internalTopicsRequest(lease, types))
	})
	if err != nil {
		k.Incomplete = Cause{Text: reason(err)}
		return
	}

	own := &newView(m, types).Topics[0]
	if !slices.Equal(own.ledBy(k.Node), topic.ledBy(k.Node)) {
		k.Incomplete = leadersMoved
	}
}

// skipsPartition reports whether a broker leads a partition of which its list has no key.
func (t *Topic) skipsPartition(node int32, list []Key) bool {
	listed := map[int32]bool{}
	for _, key := range list {
		listed[partitions.Of(t.KeyType, key.ID, t.Size())] = true
	}
	return slices.ContainsFunc(t.ledBy(node), func(index int32) bool { return !listed[index] })
}
