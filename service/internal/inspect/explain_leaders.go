package inspect

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// Metadata lists a crashed broker as a leader until the controller notices the crash. This file therefore asks the leaders
// of the groups' topics themselves.

// askTopicLeaders checks the leaders whose state is not known yet. That includes those that were late for the roll call,
// because it waits only briefly, and a slow leader still works.
func (i *Inspector) askTopicLeaders(ctx context.Context, view *View, sizes topicSizes) {
	leaders := sizes.leaders()
	late := leaders.Where(func(node int32) bool {
		return view.roll.replies[node].isLate() && !view.Evidence.Broker(node).Responds() && !view.hasNotedFailure(node)
	})
	i.askBrokers(ctx, view, partitions.NodesOf(view.notAsked(leaders), late))
}

// addLeaderStates counts the partitions whose leader is down or not responding as leaderless. It gives a topic a gap if one
// of its leaders could not be checked.
func (sizes topicSizes) addLeaderStates(view *View) {
	gaps := map[int32]*Gap{}
	for _, node := range sizes.leaders() {
		gaps[node] = leaderGap(node, view.Evidence.Broker(node))
	}
	for name, size := range sizes {
		for _, node := range size.leaders {
			size.notSeen = moreUrgent(size.notSeen, gaps[node])
			if p := (partitions.Partition{Leader: node}); p.LacksLeader(view.Evidence) {
				size.leaderless++
			}
		}
		sizes[name] = size
	}
}

// leaders returns the brokers that lead a partition of any of the topics.
func (sizes topicSizes) leaders() partitions.Nodes {
	nodes := map[int32]bool{}
	for _, size := range sizes {
		for _, node := range size.leaders {
			nodes[node] = true
		}
	}
	return slices.Sorted(maps.Keys(nodes))
}

// leaderGap says why it is unknown whether a leader works. It returns nil if that is known.
func leaderGap(node int32, leader partitions.Broker) *Gap {
	mayNeedTime := slices.ContainsFunc(leader.Advice.Suggests, func(s suggest.Suggestion) bool { return s.Phrase == suggest.Timeout.Phrase })
	isSlow := leader.OutOfTime || leader.Remedy == partitions.TryLonger || mayNeedTime
	if !isSlow && leader.State != partitions.BrokerNotChecked {
		return nil
	}
	fact := "whether " + english.Brokers([]int32{node}) + " serves the group's topics"
	return &Gap{Kind: GapDescription, Fact: fact, Cause: Cause{Text: leader.Cause, Failed: isSlow || leader.Suspect, late: isSlow}}
}

// moreUrgent chooses one of two gaps, which may be nil. It prefers a gap that another call can close, so that a permanent
// gap never hides a check that was cut short.
func moreUrgent(first, second *Gap) *Gap {
	if first != nil && second != nil && first.Retry() == "" && second.Retry() != "" {
		return second
	}
	return cmp.Or(first, second)
}
