package partitions

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHealth(t *testing.T) {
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
		"all is well":                       {minInSync: 2, leader: Serves, want: Healthy},
		"coordsvc may not ask":              {minInSync: 2, leader: NotAsked, want: Healthy},
		"the leader refuses":                {minInSync: 2, leader: Refuses, want: NotServed},
		"the leader loads":                  {minInSync: 2, leader: Loads, want: Loading},
		"the leader missed the roll call":   {minInSync: 2, leader: NotAsked, states: states{1: BrokerSilent}, want: LeaderSilent},
		"the leader responded after that":   {minInSync: 2, leader: Serves, states: states{1: BrokerSilent}, want: Healthy},
		"the leader has just moved":         {minInSync: 2, leader: HasLeft, want: NotChecked},
		"the leader is not checked":         {minInSync: 2, leader: NotAsked, states: states{1: BrokerNotChecked}, want: NotChecked},
		"nor is it without a quorum":        {minInSync: 2, leader: NotReached, states: states{1: BrokerNotChecked}, frozen: true, want: NotChecked},
		"a follower is not checked":         {minInSync: 2, leader: Serves, states: states{2: BrokerNotChecked}, want: Healthy},
		"that blocks no commit":             {minInSync: 2, leader: Serves, states: states{2: BrokerNotChecked}, frozen: true, want: NotChecked},
		"too few replicas":                  {minInSync: 3, leader: Serves, want: CannotCommit},
		"the minimum is not known":          {minInSync: 0, leader: Serves, want: NotChecked},
		"a follower is dead, and frozen in": {minInSync: 1, leader: Serves, states: states{2: BrokerDown}, frozen: true, want: CannotCommit},
		"a follower has just died":          {minInSync: 1, leader: Serves, states: states{2: BrokerSilent}, behind: two, want: CannotCommit},
		"only coordsvc misses a follower":   {minInSync: 1, leader: Serves, states: states{2: BrokerSilent}, current: two, want: Healthy},
		"nobody knows about a follower":     {minInSync: 1, leader: Serves, states: states{2: BrokerSilent}, want: NotChecked},
		"a dead replica is not in sync":     {minInSync: 1, leader: Serves, states: states{3: BrokerDown}, behind: Nodes{3}, want: Healthy},
		"only the quorum is down":           {minInSync: 1, leader: Serves, frozen: true, want: NotChecked},
	} {
		p := Partition{Leader: 1, Replicas: []int32{1, 2, 3}, InSync: []int32{1, 2}, release: Release{CapsMinInSync: true}}
		evidence := &Evidence{Current: c.current, Behind: c.behind, Frozen: c.frozen}
		for node, state := range c.states {
			evidence.Set(node, Broker{State: state})
		}
		require.Equal(t, c.want, p.Health(c.minInSync, c.leader, evidence), name)
	}
}
