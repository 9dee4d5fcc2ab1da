package partitions

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
)

const none = kafkawire.NoNode

// readPartition builds a Metadata response with the partition p and the given brokers, and passes it to the Read
// function as a response of version v. It returns the resulting Partition.
func readPartition(t *testing.T, v kafkawire.Version, p kafkawire.MetadataPartition, brokers ...int32) Partition {
	t.Helper()
	m := &kafkawire.MetadataResponse{Topics: []kafkawire.MetadataTopic{
		{Name: "orders"}, {Name: "__consumer_offsets", Partitions: []kafkawire.MetadataPartition{p}},
	}}
	for _, id := range brokers {
		m.Brokers = append(m.Brokers, kafkawire.MetadataBroker{NodeID: id})
	}
	list, code := Read(m, Release{Metadata: v, CapsMinInSync: v >= 10}, "__consumer_offsets")
	require.Equal(t, kafkawire.ErrNone, code)
	require.Len(t, list, 1)
	return list[0]
}

func TestPartitionLeaderAndAvailabilityArePredictedForPlannedBrokerStops(t *testing.T) {
	three := kafkawire.MetadataPartition{Leader: 2, Replicas: []int32{2, 3, 1}, ISR: []int32{1, 2, 3}}
	alone := kafkawire.MetadataPartition{Leader: 2, Replicas: []int32{2}, ISR: []int32{2}}
	sorted := kafkawire.MetadataPartition{Leader: 2, Replicas: []int32{1, 2, 3}, ISR: []int32{2, 3, 1}}
	behind := kafkawire.MetadataPartition{Leader: 2, Replicas: []int32{2, 3, 1}, ISR: []int32{2, 1}}
	withoutListener := kafkawire.MetadataPartition{Leader: 2, Replicas: []int32{2, 3, 1}, ISR: []int32{1, 2, 3}, OfflineReplicas: []int32{3}}
	restarted := kafkawire.MetadataPartition{Leader: 2, Replicas: []int32{2, 1}, ISR: []int32{2, 1}, OfflineReplicas: []int32{2}} // only with ZooKeeper
	leaderless := kafkawire.MetadataPartition{ErrorCode: kafkawire.ErrLeaderNotAvailable, Leader: none, Replicas: []int32{2, 3, 1}, ISR: []int32{2}, OfflineReplicas: []int32{2}}

	for name, c := range map[string]struct {
		partition kafkawire.MetadataPartition
		version   kafkawire.Version
		stopping  []int32
		minInSync int32
		leader    int32
		fate      Fate
	}{
		"a follower stops":                    {three, 10, []int32{3}, 1, 2, Stays},
		"no replica stops":                    {three, 10, []int32{4}, 3, 2, Stays},
		"the leader stops":                    {three, 10, []int32{2}, 2, 3, Moves},
		"the leader and its successor stop":   {three, 10, []int32{2, 3}, 1, 1, Moves},
		"all stop":                            {three, 10, []int32{1, 2, 3}, 1, none, NoCoordinator},
		"the successor is not in sync":        {behind, 10, []int32{2}, 1, 1, Moves},
		"the only replica stops":              {alone, 10, []int32{2}, 1, none, NoCoordinator},
		"too few in sync after the leader":    {three, 10, []int32{2}, 3, 3, CommitsFail},
		"too few in sync after a follower":    {three, 10, []int32{3}, 3, 2, CommitsFail},
		"min.insync.replicas is not known":    {three, 10, []int32{2, 3}, 0, 1, Moves},
		"the successor lacks the listener":    {withoutListener, 10, []int32{2}, 1, 3, NoCoordinator},
		"the leader is still called offline":  {restarted, 9, []int32{1}, 1, 2, Stays},
		"the topic is being deleted":          {kafkawire.MetadataPartition{Leader: -2, Replicas: []int32{2}, ISR: []int32{2}}, 9, []int32{1}, 1, none, NoCoordinator},
		"there is no leader already":          {leaderless, 10, []int32{1}, 1, none, NoCoordinator},
		"no leader, and a stopping broker -1": {leaderless, 10, []int32{none}, 1, none, NoCoordinator},
		"before 0.10, the ISR order decides":  {three, 0, []int32{2}, 1, 1, Moves},
		"0.10.1 sorts the replicas":           {sorted, 2, []int32{2}, 1, 3, Moves},
		"0.10.0 sorts the replicas":           {sorted, 1, []int32{2}, 1, 3, Moves},
		"0.11 keeps the assignment order":     {three, 4, []int32{2}, 1, 3, Moves},
		"min.insync.replicas is capped":       {alone, 10, []int32{1}, 2, 2, Stays},
		"no cap on the minimum before 3.7":    {alone, 9, []int32{1}, 2, 2, CommitsFail},
	} {
		t.Run(name, func(t *testing.T) {
			p := readPartition(t, c.version, c.partition, 1, 2, 3)
			leader, fate := p.IfStopped(c.stopping, c.minInSync)
			require.Equal(t, []any{c.leader, c.fate}, []any{leader, fate})
		})
	}
}

func TestWithoutAControllerNoLeaderMovesAndNoISRShrinks(t *testing.T) {
	for name, c := range map[string]struct {
		leader, stopping, dead int32
		want                   Fate
	}{
		"no replica stops":   {leader: 1, stopping: 3, want: Stays},
		"the leader stops":   {leader: 1, stopping: 1, want: NoCoordinator},
		"a follower stops":   {leader: 1, stopping: 2, want: CommitsFail},
		"the leader is dead": {leader: 1, stopping: 3, dead: 1, want: NoCoordinator},
		"a follower is dead": {leader: 1, stopping: 3, dead: 2, want: CommitsFail},
		"there is no leader": {leader: none, stopping: 2, want: NoCoordinator},
	} {
		p := Partition{Leader: c.leader, Replicas: []int32{1, 2}, InSync: []int32{1, 2}}
		e := &Evidence{Frozen: true, brokers: map[int32]Broker{c.dead: {State: BrokerDown}}}

		_, fate := p.IfStoppedNow([]int32{c.stopping}, 1, e)
		require.Equal(t, c.want, fate, name)
	}
}

func TestLeaderThatMetadataNamesIsNotHidden(t *testing.T) {
	p := readPartition(t, 10, kafkawire.MetadataPartition{ErrorCode: kafkawire.ErrListenerNotFound, Leader: 1}, 1)
	require.False(t, p.Hidden)
}

// Partition.Hidden means that the leader is running, but lacks the listener that coordsvc uses. The error
// LISTENER_NOT_FOUND alone doesn't prove this, because Kafka 2.0 to 2.6 also returns it for a dead leader.
func TestLeaderWithAMissingListenerIsDistinguishedFromADeadLeader(t *testing.T) {
	for name, c := range map[string]struct {
		version kafkawire.Version
		code    kafkawire.ErrorCode
		offline []int32
		hidden  bool
	}{
		"4.4, listener missing": {10, kafkawire.ErrListenerNotFound, []int32{2}, true},
		"4.4, dead":             {10, kafkawire.ErrLeaderNotAvailable, []int32{2}, false},
		"2.4, dead":             {9, kafkawire.ErrListenerNotFound, []int32{2}, false},
		"2.4, listener missing": {9, kafkawire.ErrListenerNotFound, nil, true},
	} {
		t.Run(name, func(t *testing.T) {
			p := readPartition(t, c.version, kafkawire.MetadataPartition{
				ErrorCode: c.code, Leader: none, Replicas: []int32{2}, ISR: []int32{2}, OfflineReplicas: c.offline,
			}, 1)
			require.Equal(t, c.hidden, p.Hidden)
			require.Equal(t, []int32{2}, p.ToStart())
		})
	}
}

// Metadata responses before v5 have no field for offline replicas.
func TestOfflineReplicasAreDetectedOnOldKafkaVersions(t *testing.T) {
	p := readPartition(t, 2, kafkawire.MetadataPartition{Leader: 1, Replicas: []int32{2, 1, 3}, ISR: []int32{1}}, 1, 3)
	require.Equal(t, []int32{2}, p.Offline)
	require.Equal(t, []int32{2, 3}, p.Lagging())
}

func TestLeaderlessPartitionReportsWhichBrokersMustBeStarted(t *testing.T) {
	p := readPartition(t, 10, kafkawire.MetadataPartition{Leader: none, Replicas: []int32{2, 3, 1}, ISR: []int32{1, 3}, OfflineReplicas: []int32{2, 3}}, 1)
	require.Equal(t, []int32{3}, p.ToStart())
	p = readPartition(t, 10, kafkawire.MetadataPartition{Leader: none, Replicas: []int32{2, 3}, OfflineReplicas: []int32{2, 3}}, 1)
	require.Equal(t, []int32{2, 3}, p.ToStart())
	p = readPartition(t, 10, kafkawire.MetadataPartition{Leader: none, Replicas: []int32{1, 2, 3}, OfflineReplicas: []int32{2}}, 1, 3)
	require.Equal(t, []int32{2}, p.ToStart(), "brokers 1 and 3 are running, but their replicas are not in sync")
}

func TestReadingTopicMetadataReturnsSortedPartitionsOrAnErrorCode(t *testing.T) {
	m := &kafkawire.MetadataResponse{Topics: []kafkawire.MetadataTopic{
		{Name: "a", Partitions: []kafkawire.MetadataPartition{{Partition: 2}, {Partition: 0}, {Partition: 1}}},
		{Name: "b", ErrorCode: kafkawire.ErrTopicAuthorizationFailed},
	}}
	list, code := Read(m, Release{Metadata: 10}, "a")
	require.Equal(t, kafkawire.ErrNone, code)
	require.EqualValues(t, []int32{0, 1, 2}, []int32{list[0].Index, list[1].Index, list[2].Index})
	_, code = Read(m, Release{Metadata: 10}, "b")
	require.Equal(t, kafkawire.ErrTopicAuthorizationFailed, code)
	_, code = Read(m, Release{Metadata: 10}, "c")
	require.Equal(t, kafkawire.ErrUnknownTopicOrPartition, code)
}
