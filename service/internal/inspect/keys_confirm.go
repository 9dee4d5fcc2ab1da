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
// check fails, confirmList sets k.Incomplete. If the broker can't be probed, confirmList checks only that it still leads
// its partitions, or leaves that to [Inspector.confirmOldBrokers].
func (i *Inspector) confirmList(ctx context.Context, view *View, topic *Topic, k *Keys) {
	cannotProbe := k.probeDenied || topic.partitionsWithResponse(k.Node, partitions.CannotTell) != nil
	switch {
	case k.isCutShort():
	case cannotProbe && view.version < internalTopicsByName:
		k.unconfirmed = true
	case cannotProbe:
		now, err := askNode(ctx, i.cluster, k.Node, topic.readAgain)
		k.checkLeaders(topic, now, err)
	case k.Incomplete == Cause{}:
		i.confirmByProbe(ctx, view, topic, k)
	}
}

func (i *Inspector) confirmByProbe(ctx context.Context, view *View, topic *Topic, k *Keys) {
	why, refusedAtFirst := i.askLeader(ctx, view, topic, k.Node)
	k.checkServing(topic, why, false)
	if refusedAtFirst && k.Incomplete == (Cause{}) {
		k.Incomplete = leadersMoved
	}
}

// confirmOldBrokers checks that the brokers with unconfirmed lists still lead their partitions. It reads Metadata only
// once for all of them, because before Kafka 2.8 the response has all topics.
func (i *Inspector) confirmOldBrokers(ctx context.Context, view *View, topic *Topic, all []Keys) {
	if !hasUnconfirmed(all) {
		return
	}

	now, err := askAny(ctx, i.cluster, view.sources(), topic.readAgain)
	for n := range all {
		if all[n].unconfirmed {
			all[n].checkLeaders(topic, now, err)
		}
	}
}

func hasUnconfirmed(all []Keys) bool {
	return slices.ContainsFunc(all, func(k Keys) bool { return k.unconfirmed })
}

// readAgain returns the topic's current Metadata. Unlike [readTopic], it doesn't ask for coordsvc's permissions, which
// could make the broker log a denial.
func (t *Topic) readAgain(ctx context.Context, lease *pool.Lease) (*Topic, error) {
	types := []kafkawire.KeyType{t.KeyType}
	m, err := sendMetadata(ctx, lease, internalTopicsRequest(lease, types))
	if err != nil {
		return nil, err
	}
	return &newView(m, types).Topics[0], nil
}

// checkLeaders sets k.Incomplete if the broker has gained or lost a partition, or if the topic could not be read again.
func (k *Keys) checkLeaders(before, now *Topic, readErr error) {
	switch {
	case readErr != nil:
		k.Incomplete = Cause{Text: reason(readErr)}
	case !slices.Equal(before.ledBy(k.Node), now.ledBy(k.Node)):
		k.Incomplete = leadersMoved
	}
}
