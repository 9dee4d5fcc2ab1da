package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// alterBrokers changes the brokers in each Metadata response.
func alterBrokers(change func(m *kafkawire.MetadataResponse)) func(int32, kafkawire.Response) {
	return func(_ int32, resp kafkawire.Response) {
		if m, ok := resp.(*kafkawire.MetadataResponse); ok {
			m.Brokers = append([]kafkawire.MetadataBroker(nil), m.Brokers...)
			change(m)
		}
	}
}

func TestMixedClustersGetNoVerdict(t *testing.T) {
	var bootstrap []string
	for _, id := range []string{"first", "second"} {
		brokers, err := democluster.Start(democluster.Layout{Brokers: 3, Alter: alterBrokers(func(m *kafkawire.MetadataResponse) { m.ClusterID = id })})
		require.NoError(t, err)
		t.Cleanup(brokers.Close)
		bootstrap = append(bootstrap, brokers.Addrs()[0])
	}
	s := serviceAt(t, bootstrap)
	for _, node := range []int32{2, 7} {
		verdict, err := s.OkToStop(t.Context(), &coordsvcv1.OkToStopRequest{NodeIds: []int32{node}})
		require.NoError(t, err)
		require.Equal(t, coordsvcv1.OkToStopResponse_UNKNOWN, verdict.GetVerdict())
		require.Equal(t, "MIXED_CLUSTERS", verdict.GetReasons()[0].GetName())
		require.Regexp(t, `"first" at .*"second" at`, verdict.GetMessage())
		require.Empty(t, verdict.GetPartitions())
	}
	whole, err := s.IsWhole(t.Context(), new(coordsvcv1.IsWholeRequest))
	require.NoError(t, err)
	require.False(t, whole.GetWhole())

	partitions, err := s.ListPartitions(t.Context(), new(coordsvcv1.ListPartitionsRequest))
	require.NoError(t, err)
	require.Equal(t, coordsvcv1.OkToStopResponse_UNKNOWN, partitions.GetBrokers()[0].GetVerdict())

	keys, err := s.ListKeys(t.Context(), new(coordsvcv1.ListKeysRequest))
	require.NoError(t, err)
	require.True(t, keys.GetIncomplete())

	for _, explain := range []bool{false, true} {
		found, err := s.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: "orders", Explain: explain})
		require.NoError(t, err)
		require.Contains(t, found.GetWarning(), "belong to different clusters")
	}
}

func TestTwoBrokersWithOneAddress(t *testing.T) {
	s := serviceOfLayout(t, democluster.Layout{Brokers: 3, Groups: democluster.Names(20), Alter: alterBrokers(func(m *kafkawire.MetadataResponse) {
		m.Brokers[1].Port = m.Brokers[0].Port
	})})
	const problem = "brokers 1 and 2 advertise the same address"
	keys, err := s.ListKeys(t.Context(), new(coordsvcv1.ListKeysRequest))
	require.NoError(t, err)
	require.True(t, keys.GetIncomplete())
	require.Contains(t, keys.GetNotSeen()[0], problem)

	for _, e := range explainAll(t, s, coordsvcv1.KeyType_GROUP, democluster.Names(20)...) {
		if e.GetPartition().GetLeader() != 3 {
			require.Contains(t, e.GetMessage(), problem)
			require.Contains(t, e.GetAdvice(), "advertised.listeners")
		}
	}
	verdict, err := s.OkToStop(t.Context(), &coordsvcv1.OkToStopRequest{NodeIds: []int32{3}})
	require.NoError(t, err)
	require.Equal(t, "WRONG_ADDRESS", verdict.GetReasons()[0].GetName())
	require.False(t, verdict.GetWaitingHelps())
}

// The brokers of the demo do not tell their ids, as if an ACL hid their settings.
func TestListOfTheWrongBrokerIsDropped(t *testing.T) {
	var first []kafkawire.ListedGroup
	listed := make(chan struct{})
	s := serviceOfLayout(t, democluster.Layout{Brokers: 3, Groups: democluster.Names(20), Alter: func(node int32, resp kafkawire.Response) {
		if list, ok := resp.(*kafkawire.ListGroupsResponse); ok && node == 1 {
			first = list.Groups
			close(listed)
		} else if ok && node == 2 {
			<-listed
			list.Groups = first
		}
	}})
	keys, err := s.ListKeys(t.Context(), new(coordsvcv1.ListKeysRequest))
	require.NoError(t, err)
	require.True(t, keys.GetIncomplete())
	require.Contains(t, keys.GetNotSeen()[0], "groups of broker 2: it returned the same list as broker 1")
}

func TestSuggestionsObeyThePolicy(t *testing.T) {
	s := serviceOfLayout(t, democluster.Layout{Brokers: 1, Groups: []string{"team-a-orders", "team-b-order"}})
	ctx := WithKeyFilter(t.Context(), func(key string) bool { return key != "team-b-order" })
	resp, err := s.GetCoordinator(ctx, &coordsvcv1.GetCoordinatorRequest{Key: "team-b-ordre", Explain: true})
	require.NoError(t, err)
	require.Equal(t, "team-b-order", explainAll(t, s, coordsvcv1.KeyType_GROUP, "team-b-ordre")[0].GetDescription().GetSimilarKey())
	require.NotContains(t, resp.String(), `team-b-order"`)
}
