package inspect

import (
	"context"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// checkShareGroups looks at the second internal topic that share groups need. Without it, their
// members join, but get no records.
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

// shareState returns the worst finding of the topic, or nil. Kafka does not say which of its partitions a group uses.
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
		return nil, &view.Gaps[len(view.Gaps)-1]
	}
	return worst, nil
}
