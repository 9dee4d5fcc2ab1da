package partitions

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHealth(t *testing.T) {
	two := []int32{2}
	for name, c := range map[string]struct {
		minInSync int32
		leader    Response
		evidence  Evidence
		want      Health
	}{
		"all is well":                       {2, Serves, Evidence{}, Healthy},
		"coordsvc may not ask":              {2, NotAsked, Evidence{}, Healthy},
		"the leader refuses":                {2, Refuses, Evidence{}, NotServed},
		"the leader loads":                  {2, Loads, Evidence{}, Loading},
		"the leader missed the roll call":   {2, NotAsked, Evidence{Silent: []int32{1}}, LeaderSilent},
		"the leader responded after that":   {2, Serves, Evidence{Silent: []int32{1}}, Healthy},
		"the leader has just moved":         {2, HasLeft, Evidence{}, NotChecked},
		"the leader's address is of no use": {2, NotAsked, Evidence{Unreached: []int32{1}}, NotChecked},
		"and it may be dead":                {2, NotReached, Evidence{Unreached: []int32{1}, Frozen: true}, LeaderSilent},
		"a follower's address is of no use": {2, Serves, Evidence{Unreached: two}, Healthy},
		"and that one may be dead":          {2, Serves, Evidence{Unreached: two, Frozen: true}, CannotCommit},
		"too few replicas":                  {3, Serves, Evidence{}, CannotCommit},
		"the minimum is not known":          {0, Serves, Evidence{}, NotChecked},
		"a follower is dead, and frozen in": {1, Serves, Evidence{Silent: two, Frozen: true}, CannotCommit},
		"a follower has just died":          {1, Serves, Evidence{Silent: two, Behind: two}, CannotCommit},
		"only coordsvc misses a follower":   {1, Serves, Evidence{Silent: two, Current: two}, Healthy},
		"nobody knows about a follower":     {1, Serves, Evidence{Silent: two}, NotChecked},
		"a dead replica is not in sync":     {1, Serves, Evidence{Silent: []int32{3}, Behind: []int32{3}}, Healthy},
		"only the quorum is down":           {1, Serves, Evidence{Frozen: true}, NotChecked},
	} {
		p := Partition{Leader: 1, Replicas: []int32{1, 2, 3}, InSync: []int32{1, 2}, release: Release{CapsMinInSync: true}}
		require.Equal(t, c.want, p.Health(c.minInSync, c.leader, &c.evidence), name)
	}
}
