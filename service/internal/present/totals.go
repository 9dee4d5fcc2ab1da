package present

import (
	"slices"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

// brokerTotals adds up the partitions that a broker leads, and their keys.
func brokerTotals(node int32, view *inspect.View, survey *inspect.Survey) *coordsvcv1.BrokerTotals {
	led := &coordsvcv1.Total{Complete: true}
	var notPreferred uint32
	keys := map[kafkawire.KeyType]*coordsvcv1.Total{}
	for i := range view.Topics {
		topic := &view.Topics[i]
		count := survey.Counts[topic.KeyType]
		knowsLeaders := topic.Size() > 0 || topic.State == inspect.Missing && !topic.MayBeStoredElsewhere
		total := &coordsvcv1.Total{Complete: !count.Disowned}
		for j := range topic.Partitions {
			switch p := &topic.Partitions[j]; {
			case p.Leader == node:
				led.Count++
				total.Count += count.Keys[p.Index]
				total.Complete = total.GetComplete() && count.Covers(p)
				if p.AwaitsPreferredLeader(view.Evidence) {
					notPreferred++
				}
			case p.Hidden && slices.Contains(p.InSync, node): // the broker may be the leader that Metadata doesn't name
				knowsLeaders = false
			}
		}
		led.Complete = led.GetComplete() && knowsLeaders
		total.Complete = total.GetComplete() && knowsLeaders
		keys[topic.KeyType] = ifKnown(total)
	}
	groups := keys[kafkawire.KeyTypeGroup]
	m := &coordsvcv1.BrokerTotals{
		NodeId: node, Partitions: ifKnown(led),
		Groups: groups, ActiveGroups: activeAmong(groups, node, survey), TransactionalIds: keys[kafkawire.KeyTypeTransaction],
	}
	if notPreferred > 0 {
		m.PartitionsNotPreferred = &notPreferred
	}
	return m
}

// activeAmong returns how many of a broker's groups have members, or nil if that is not known.
func activeAmong(groups *coordsvcv1.Total, node int32, survey *inspect.Survey) *coordsvcv1.Total {
	if groups == nil {
		return nil
	}
	active, hasStates := survey.Counts[kafkawire.KeyTypeGroup].Active[node]
	if !hasStates && groups.GetCount() > 0 {
		return nil
	}
	return ifKnown(&coordsvcv1.Total{Count: active, Complete: groups.GetComplete()})
}

// ifKnown returns nil in place of "at least 0", which a caller could mistake for none.
func ifKnown(total *coordsvcv1.Total) *coordsvcv1.Total {
	if total.GetCount() == 0 && !total.GetComplete() {
		return nil
	}
	return total
}
