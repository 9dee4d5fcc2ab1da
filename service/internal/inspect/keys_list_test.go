package inspect

import (
	"context"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
)

func listedGroups(t *testing.T, i *Inspector, brokers, indexes []int32) ([]PlacedKey, []Gap, error) {
	t.Helper()
	l, err := i.ListKeys(t.Context(), NewRoster(i.cluster, nil), kafkawire.KeyTypeGroup, brokers, indexes)
	if err != nil {
		return nil, nil, err
	}
	return slices.Collect(l.From("")), l.Gaps, nil
}

func TestListKeysListsEachGroupOnceAndFiltersByBrokerOrPartition(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := newFakeCluster(t)
		i := s.inspector(t)
		s.useLeadersAsCoordinators(t, i)
		// The group g1 belongs to partition 2, which broker 3 leads.
		s.setGroups(s.stubs[0], kafkawire.ErrNone, "orders", "g1") // broker 1 still lists g1, as if the group had just moved
		s.setGroups(s.stubs[1], kafkawire.ErrNone, "billing-2")
		s.setGroups(s.stubs[2], kafkawire.ErrNone, "g1")
		_, view := s.view(t)
		at := func(key string) int32 { return view.Topics[0].Of(key).Index }

		keys, _, err := listedGroups(t, i, nil, nil)
		require.NoError(t, err)
		names := map[string]int32{}
		for _, key := range keys {
			names[key.ID] = key.Partition
		}
		require.Len(t, keys, 3, "each group is listed once")
		require.Equal(t, map[string]int32{"orders": at("orders"), "billing-2": at("billing-2"), "g1": 2}, names)

		keys, _, err = listedGroups(t, i, []int32{3}, nil)
		require.NoError(t, err)
		require.Equal(t, []PlacedKey{{Key{ID: "g1", State: "Stable"}, 3, 2}}, keys)

		keys, _, err = listedGroups(t, i, nil, []int32{2})
		require.NoError(t, err)
		require.Len(t, keys, 1)

		// Without permission to describe __consumer_offsets, the groups are still listed, but their partitions are unknown.
		s.topics[1] = kafkawire.MetadataTopic{Name: "__consumer_offsets", ErrorCode: kafkawire.ErrTopicAuthorizationFailed}
		keys, notSeen, err := listedGroups(t, i, nil, nil)
		require.NoError(t, err)
		require.Len(t, keys, 3)
		require.EqualValues(t, -1, keys[0].Partition)
		require.Equal(t, []string{"the partitions of __consumer_offsets, if it exists: grant coordsvc DESCRIBE on TOPIC __consumer_offsets"}, gapTexts(notSeen))
	})
}

func TestLongerTimeoutIsSuggestedOnlyIfListingGroupsTimedOut(t *testing.T) {
	topic := Topic{KeyType: kafkawire.KeyTypeGroup}
	_, gaps := topic.Count([]Keys{{Node: 1, Incomplete: failed(syscall.ECONNREFUSED)}, {Node: 2, Incomplete: failed(context.DeadlineExceeded)}})
	require.Len(t, gaps, 2)
	require.NotContains(t, gaps[0].Cause.Text, "timeout")
	require.Contains(t, gaps[1].Cause.Text, "try again with a longer timeout")
}

func TestEmptyListOfABrokerThatMayBeStartingNamesTheMissingIAMAction(t *testing.T) {
	var keys Keys
	keys.checkServing(new(Topic), missing(KeyACL(kafkawire.KeyTypeGroup, "*")), false)
	require.Regexp(t, `^the list is empty, .*; grant coordsvc DESCRIBE on GROUP \*$`, keys.Incomplete.For(false).Text)
	require.Regexp(t, `^the list is empty, .*; grant coordsvc kafka-cluster:DescribeGroup`, keys.Incomplete.For(true).Text)
}
