package inspect

import (
	"context"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// checkShareGroups checks the share state topic, which share groups need in addition to __consumer_offsets. If that
// topic does not work, members can join but get no records.
func (i *Inspector) checkShareGroups(ctx context.Context, all []Explanation) {
	isShareGroup := func(e Explanation) bool { return e.Description != nil && e.Description.Type == ShareGroup }
	if !slices.ContainsFunc(all, isShareGroup) {
		return
	}
	state, gap := i.shareState(ctx)
	for n := range all {
		if e := &all[n]; isShareGroup(*e) {
			e.Description.ShareState = state
			if e.DescriptionNotSeen == nil {
				e.DescriptionNotSeen = gap
			}
		}
	}
}

// shareState returns the worst problem of the share state topic, such as a partition without a leader, or nil if it finds
// none. It checks all partitions, because Kafka doesn't report which of them a group uses. The Gap is set if coordsvc
// could not read the topic.
func (i *Inspector) shareState(ctx context.Context) (*Explanation, *Gap) {
	view, err := i.View(ctx, kafkawire.KeyTypeShare)
	if err != nil {
		return nil, &Gap{Kind: GapPartitions, Fact: "the partitions of " + partitions.Topic(kafkawire.KeyTypeShare), Cause: failed(err)}
	}

	topic := &view.Topics[0]
	if topic.State == Missing {
		if e := i.explainMissing(ctx, view, topic); e.Finding == TopicCannotBeCreated {
			return &e, nil
		}
	}

	var worst *Explanation
	for n := range topic.Partitions {
		p := &topic.Partitions[n]
		health := topic.Health(p)
		if health == partitions.NoLeader {
			return &Explanation{Finding: NoLeader, Topic: topic, Partition: p}, nil
		}
		if health == partitions.CannotCommit && worst == nil {
			worst = &Explanation{Finding: CommitsFail, Topic: topic, Partition: p}
		}
	}

	if worst == nil && topic.State == Hidden {
		return nil, view.gap(GapPartitions)
	}
	return worst, nil
}
