package rpc

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// withoutLeader changes a layout, so that the partition of the group billing-daily has the given replicas, but no leader
// and an empty ISR.
func withoutLeader(layout democluster.Layout, replicas ...int32) democluster.Layout {
	const index = 43
	alter := layout.Alter
	offline := slices.DeleteFunc(slices.Clone(replicas), func(node int32) bool { return !slices.Contains(layout.Down, node) })
	layout.Alter = func(node int32, resp kafkawire.Response) {
		if alter != nil {
			alter(node, resp)
		}
		switch r := resp.(type) {
		case *kafkawire.MetadataResponse:
			if n := slices.IndexFunc(r.Topics, func(t kafkawire.MetadataTopic) bool { return t.Name == "__consumer_offsets" }); n >= 0 {
				r.Topics = slices.Clone(r.Topics)
				r.Topics[n].Partitions = slices.Clone(r.Topics[n].Partitions)
				r.Topics[n].Partitions[index] = kafkawire.MetadataPartition{
					Partition: index, Leader: kafkawire.NoNode, Replicas: replicas, OfflineReplicas: offline, ErrorCode: kafkawire.ErrLeaderNotAvailable,
				}
			}
		case *kafkawire.FindCoordinatorResponse:
			if r.Coordinators[0].Key == "billing-daily" {
				r.Coordinators[0] = kafkawire.Coordinator{Key: "billing-daily", NodeID: kafkawire.NoNode, ErrorCode: kafkawire.ErrCoordinatorNotAvailable}
			}
		}
	}
	return layout
}

func TestUncleanElectionIsSuggestedOnlyIfAllReplicasAreUp(t *testing.T) {
	staging := democluster.Scene("staging")
	otherOffline := democluster.Layout{Brokers: 3, Down: []int32{1}, Topics: []democluster.Topic{{Name: "logs", Replicas: []int32{1, 2}, Lagging: []int32{2}}}}
	for name, c := range map[string]struct {
		layout                 democluster.Layout
		ignored                []int32
		running                string
		forPartition, forWhole bool
	}{
		"one replica":                  {layout: withoutLeader(staging, 3), running: "Broker 3 is running", forPartition: true, forWhole: true},
		"two replicas":                 {layout: withoutLeader(staging, 2, 3), running: "Brokers 2 and 3 are running", forPartition: true, forWhole: true},
		"other replicas lag":           {layout: withoutLeader(democluster.Scene("healing"), 3), running: "Broker 3 is running", forPartition: true, forWhole: true},
		"a replica is down":            {layout: withoutLeader(democluster.Scene("one-down"), 1, 3)},
		"an ignored replica is down":   {layout: withoutLeader(democluster.Scene("one-down"), 1, 3), ignored: []int32{1}},
		"a replica is starting":        {layout: withoutLeader(democluster.Scene("loading-logs"), 1, 3)},
		"a replica has crashed":        {layout: withoutLeader(democluster.Scene("crashed"), 2, 3)},
		"the quorum is down":           {layout: withoutLeader(democluster.Scene("no-quorum"), 3), running: "Broker 3 is running"},
		"the quorum is hidden":         {layout: withoutLeader(democluster.Scene("hidden-quorum"), 3), running: "Broker 3 is running"},
		"another partition is offline": {layout: withoutLeader(otherOffline, 3), ignored: []int32{1}, running: "Broker 3 is running", forPartition: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newLink(t, c.layout, time.Millisecond).service(t)
				suggests := func(advice string) bool { return strings.Contains(advice, "unclean election") }

				explained := explainAll(t, s, coordsvcv1.KeyType_GROUP, "billing-daily")[0]
				require.Equal(t, c.running != "", strings.Contains(explained.GetMessage(), cmp.Or(c.running, "running, but Kafka")), explained)
				require.Equal(t, c.forPartition, suggests(explained.GetAdvice()), explained)

				list, err := s.ListPartitions(t.Context(), new(coordsvcv1.ListPartitionsRequest))
				require.NoError(t, err)
				require.Equal(t, c.forPartition, suggests(fmt.Sprint(list.GetPartitions())))

				// withoutLeader fails the lookup of only one key, which looks like a changed partition count.
				whole, err := s.IsWhole(t.Context(), &coordsvcv1.IsWholeRequest{IgnoreBrokers: c.ignored, IgnorePartitionCount: true})
				require.NoError(t, err)
				require.Equal(t, c.forWhole, suggests(whole.GetSummary().GetAction()), whole.GetSummary())
				require.Equal(t, c.forWhole, suggests(whole.GetAdvice()), whole.GetAdvice())
			})
		})
	}
}
