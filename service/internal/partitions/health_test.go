package partitions

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPartitionHealthIsDerivedFromTheStatesOfItsReplicasAndTheQuorum(t *testing.T) {
	two := []int32{2}
	type states = map[int32]BrokerState
	for name, c := range map[string]struct {
		minInSync       int32
		leader          Response
		states          states
		current, behind Nodes
		frozen          bool
		want            Health
	}{
		"everything works":                     {minInSync: 2, leader: Serves, want: Healthy},
		"the leader was not asked":             {minInSync: 2, leader: NotAsked, want: Healthy},
		"the leader refuses":                   {minInSync: 2, leader: Refuses, want: NotServed},
		"the leader is loading":                {minInSync: 2, leader: Loads, want: Loading},
		"the leader is not responding":         {minInSync: 2, leader: NotAsked, states: states{1: BrokerSilent}, want: LeaderSilent},
		"a silent leader responded later":      {minInSync: 2, leader: Serves, states: states{1: BrokerSilent}, want: Healthy},
		"an unchecked leader responded later":  {minInSync: 2, leader: Serves, states: states{1: BrokerNotChecked}, want: Healthy},
		"the leader ignores the probe":         {minInSync: 2, leader: NoResponse, want: LeaderSilent},
		"the probe failed":                     {minInSync: 2, leader: NotReached, want: NotChecked},
		"the probe failed, dead leader":        {minInSync: 2, leader: NotReached, states: states{1: BrokerDown}, want: LeaderSilent},
		"Kafka has no probe":                   {minInSync: 2, leader: CannotTell, want: Healthy},
		"Kafka has no probe, dead leader":      {minInSync: 2, leader: CannotTell, states: states{1: BrokerDown}, want: LeaderSilent},
		"the leader has just moved":            {minInSync: 2, leader: HasLeft, want: NotChecked},
		"the leader is not checked":            {minInSync: 2, leader: NotAsked, states: states{1: BrokerNotChecked}, want: NotChecked},
		"unchecked leader, quorum down":        {minInSync: 2, leader: NotReached, states: states{1: BrokerNotChecked}, frozen: true, want: NotChecked},
		"a follower is not checked":            {minInSync: 2, leader: Serves, states: states{2: BrokerNotChecked}, want: Healthy},
		"unchecked follower, quorum down":      {minInSync: 2, leader: Serves, states: states{2: BrokerNotChecked}, frozen: true, want: NotChecked},
		"too few replicas":                     {minInSync: 3, leader: Serves, want: CannotCommit},
		"min.insync.replicas is unknown":       {minInSync: 0, leader: Serves, want: NotChecked},
		"dead in-sync follower, quorum down":   {minInSync: 1, leader: Serves, states: states{2: BrokerDown}, frozen: true, want: CannotCommit},
		"a follower has just died":             {minInSync: 1, leader: Serves, states: states{2: BrokerSilent}, behind: two, want: CannotCommit},
		"only coordsvc can't reach a follower": {minInSync: 1, leader: Serves, states: states{2: BrokerSilent}, current: two, want: Healthy},
		"silent follower, no quorum data":      {minInSync: 1, leader: Serves, states: states{2: BrokerSilent}, want: NotChecked},
		"a dead replica is not in sync":        {minInSync: 1, leader: Serves, states: states{3: BrokerDown}, behind: Nodes{3}, want: Healthy},
		"only the quorum is down":              {minInSync: 1, leader: Serves, frozen: true, want: NotChecked},
	} {
		p := Partition{Leader: 1, Replicas: []int32{1, 2, 3}, InSync: []int32{1, 2}, release: Release{CapsMinInSync: true}}
		evidence := &Evidence{Current: c.current, Behind: c.behind, Frozen: c.frozen}
		for node, state := range c.states {
			evidence.Set(node, Broker{State: state})
		}

		require.Equal(t, c.want, p.Health(c.minInSync, c.leader, evidence), name)
	}
}

func TestPartitionHealthIsDerivedFromItsMetadata(t *testing.T) {
	const unknownMinInSync = 0
	all := []int32{1, 2}
	for name, c := range map[string]struct {
		partition Partition
		want      Health
	}{
		"no leader":                                    {partition: Partition{Leader: none}, want: NoLeader},
		"the leader lacks the listener":                {partition: Partition{Leader: none, Hidden: true}, want: ListenerMissing},
		"a full ISR meets any minimum":                 {partition: Partition{Leader: 1, Replicas: all, InSync: all, release: Release{CapsMinInSync: true}}, want: Healthy},
		"a full ISR may be too small before Kafka 3.7": {partition: Partition{Leader: 1, Replicas: all, InSync: all}, want: NotChecked},
	} {
		require.Equal(t, c.want, c.partition.Health(unknownMinInSync, NotAsked, new(Evidence)), name)
	}
}

func TestPartitionLacksALeaderUnlessTheLeaderIsOnlySlowOrHidden(t *testing.T) {
	const running, slow, hung = 1, 2, 3
	e := &Evidence{brokers: map[int32]Broker{slow: {State: BrokerSilent, Remedy: TryLonger}, hung: {State: BrokerSilent, Remedy: CheckProcess}}}
	for leader, want := range map[int32]bool{running: false, slow: false, hung: true, none: true} {
		p := Partition{Leader: leader}
		require.Equal(t, want, p.LacksLeader(e), leader)
	}

	hidden := Partition{Leader: none, Hidden: true}
	require.False(t, hidden.LacksLeader(e))
}

func TestOfflineReplicaOfARunningBrokerMeansAFailedDiskUnlessItReplicates(t *testing.T) {
	two := []int32{2}
	for name, c := range map[string]struct {
		leader       int32
		inSync, want []int32
	}{
		"it has left the ISR":        {1, []int32{1}, two},
		"it was the last in the ISR": {none, two, two},
		"it has rejoined the ISR":    {1, []int32{1, 2}, nil},
	} {
		p := Partition{Leader: c.leader, InSync: c.inSync, Offline: two}
		require.Equal(t, c.want, p.onFailedDisks([]int32{1, 2}), name)
	}
}

// A write with acks=all waits for the whole ISR, whether or not Metadata calls one of its members offline.
func TestDeadInSyncFollowerCountsEvenIfMetadataCallsItOffline(t *testing.T) {
	for name, c := range map[string]struct {
		state  BrokerState
		behind Nodes
		want   Health
	}{
		"it only lacks the listener": {BrokerNotChecked, nil, Healthy},
		"the quorum has lost it":     {BrokerDown, Nodes{2}, CannotCommit},
		"there is no quorum data":    {BrokerDown, nil, NotChecked},
	} {
		p := Partition{Leader: 1, Replicas: []int32{1, 2}, InSync: []int32{1, 2}, Offline: []int32{2}}
		e := &Evidence{Behind: c.behind, brokers: map[int32]Broker{2: {State: c.state}}}

		require.Equal(t, c.want, p.Health(1, Serves, e), name)
	}
}
