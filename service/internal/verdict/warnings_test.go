package verdict

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReportHasNoWarningsThatDoNotApply(t *testing.T) {
	for name, r := range map[string]*Report{
		"a healthy cluster":                       isWhole(),
		"a healthy ZooKeeper cluster":             isWhole(noQuorum, func(c *cluster) { c.Quorum.ZooKeeper = true }),
		"dedicated controllers, but no rack":      judge(broker2, voters("189", "")),
		"a rack, but no dedicated controllers":    judge(broker2, func(c *cluster) { c.options.ByRack = true }),
		"the active controller may not stop":      judge(nodes("1"), broker3IsSilent),
		"a failing partition is already a reason": judge(broker2, inSync(1, 2)),
		"an ignored topic fails elsewhere":        judge(broker2, replicas(0, 1, 3), inSync(0, 1), ignoreTopics("__*")),
		"a pattern, but no list of topics":        judge(broker2, ignoreTopics("a"), func(c *cluster) { c.TopicsNotSeen = wasReset }),
		"a pattern, but only a controller stops":  stopController9(ignoreTopics("a")),
		"the ignored node has a replica":          judge(broker2, replicas(0, 1, 3, 4), inSync(0, 1, 3), ignoreBroker4),
		"the ignored node is a voter":             judge(broker2, voters("134", "4"), ignoreBroker4),
	} {
		require.Empty(t, r.Warnings, name)
	}
}
