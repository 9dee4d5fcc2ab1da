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
