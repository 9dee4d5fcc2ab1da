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
	l, err := i.ListKeys(t.Context(), kafkawire.KeyTypeGroup, brokers, indexes)
	if err != nil {
		return nil, nil, err
	}
	return slices.Collect(l.From("")), l.Gaps, nil
}

func TestListKeys(t *testing.T) {
	s := newScript(t)
	i := s.inspector(t)
	s.lead(t, i)
	// g1 lives in partition 2, billing in partition 1, and orders in partition 0.
	s.groups(s.stubs[0], kafkawire.ErrNone, "orders", "g1") // g1 has just moved
	s.groups(s.stubs[1], kafkawire.ErrNone, "billing-2")
	s.groups(s.stubs[2], kafkawire.ErrNone, "g1")
	_, view := s.view(t)
	at := func(key string) int32 { return view.Topics[0].Of(key).Index }

	keys, _, err := listedGroups(t, i, nil, nil)
	require.NoError(t, err)
	names := map[string]int32{}
	for _, key := range keys {
		names[key.ID] = key.Partition
	}
	require.Len(t, keys, 3, "each key is there once")
	require.Equal(t, map[string]int32{"orders": at("orders"), "billing-2": at("billing-2"), "g1": 2}, names)

	keys, _, err = listedGroups(t, i, []int32{3}, nil)
	require.NoError(t, err)
	require.Equal(t, []PlacedKey{{Key{ID: "g1", State: "Stable"}, 3, 2}}, keys)

	keys, _, err = listedGroups(t, i, nil, []int32{2})
	require.NoError(t, err)
	require.Len(t, keys, 1)

	// Without the permission to see the topic, the names remain, but not their partitions.
	s.topics[1] = kafkawire.MetadataTopic{Name: "__consumer_offsets", ErrorCode: kafkawire.ErrTopicAuthorizationFailed}
	keys, notSeen, err := listedGroups(t, i, nil, nil)
	require.NoError(t, err)
	require.Len(t, keys, 3)
	require.EqualValues(t, -1, keys[0].Partition)
	require.Equal(t, []string{"the partitions of __consumer_offsets, if it exists: grant coordsvc DESCRIBE on TOPIC __consumer_offsets"}, texts(notSeen))
}

func TestOnlyALateListAdvisesALongerTimeout(t *testing.T) {
	topic := Topic{KeyType: kafkawire.KeyTypeGroup}
	_, gaps := topic.Count([]Keys{{Node: 1, Incomplete: failed(syscall.ECONNREFUSED)}, {Node: 2, Incomplete: failed(context.DeadlineExceeded)}})
	require.Len(t, gaps, 2)
	require.NotContains(t, gaps[0].Cause.Text, "timeout")
	require.Contains(t, gaps[1].Cause.Text, "try again with a longer --timeout")
}
