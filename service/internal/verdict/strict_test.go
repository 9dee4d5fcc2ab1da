package verdict

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

func TestOnlyAPermissionThatTheCheckNeedsMakesAStrictVerdictUnknown(t *testing.T) {
	zooKeeper := func(c *cluster) { c.Quorum = &inspect.Quorum{ZooKeeper: true} }
	ignoreQuorum := func(c *cluster) { c.options.IgnoreQuorum = true }
	mayBeDenied := visibility(inspect.Visibility{Unlisted: noACL, Likely: true})
	hiddenOn3 := func(c *cluster) { c.Visibility = map[int32]inspect.Visibility{3: {Hidden: []string{"secret"}}} }
	configsDenied := topic("a", "123", "12", 0)
	getsReplica := moving("a", "3", "")
	stop := func(changes ...change) *Report { return judge(broker2, changes...) }

	for name, c := range map[string]struct {
		check   func(...change) *Report
		changes []change
		want    Verdict
	}{
		"a DENY ACL may hide a topic":         {stop, []change{zooKeeper, mayBeDenied}, Unknown},
		"the hidden quorum is ignored":        {stop, []change{quorumNotSeenBy(noACL), mayBeDenied, ignoreQuorum}, Safe},
		"a hidden topic is on another broker": {stop, []change{hiddenOn3}, Safe},
		"writes may need a new replica":       {isWhole, []change{configsDenied, getsReplica}, Unknown},
		"no write needs the configs":          {isWhole, []change{topic("a", "123", "123", 0)}, Safe},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, Safe, c.check(c.changes...).Verdict)

			r := c.check(append(c.changes, strict)...)
			require.Equal(t, c.want, r.Verdict, r.Message)
			if c.want == Unknown {
				require.Regexp(t, `^Grant .* strict to false`, r.Summary().Action.Text)
			}
		})
	}
}

func TestHiddenQuorumDoesNotDisplaceTheAdviceAboutAFault(t *testing.T) {
	r := judge(broker2, topic("a", "123", "23", 1), quorumNotSeenBy(noACL), strict)

	require.False(t, r.WaitingHelps)
	require.Contains(t, r.Summary().Effects, "coordsvc could not check the controller quorum.")
	for _, advice := range []string{r.Advice.Text, r.Summary().Action.Text} {
		require.Regexp(t, `^Wait until replicas on broker 1 are back in sync\..* Grant coordsvc DESCRIBE on CLUSTER`, advice)
	}
}

func TestStrictVerdictNamesWhatIsUncheckedAndOnlyFlagsThatHelp(t *testing.T) {
	zooKeeper := func(c *cluster) { c.Quorum = &inspect.Quorum{ZooKeeper: true} }
	countDenied := func(c *cluster) { c.Resizes = []inspect.Resize{{Topic: &c.Topics[0], NotSeen: noACL}} }
	mayBeDenied := visibility(inspect.Visibility{Unlisted: noACL, Likely: true})

	for _, c := range []struct {
		got            *Report
		cause, lastTip string
	}{
		{judge(broker2, strict, countDenied), "the partition count", "an exception for the partition count instead"},
		{isWhole(strict, zooKeeper, minInSync(0), notSeen(inspect.GapMinInSync)), "ZooKeeper", "an exception for the controller quorum instead"},
		{judge(broker2, strict, zooKeeper, mayBeDenied), "some topics", "strict to false"},
	} {
		require.Equal(t, "it could not check "+c.cause, c.got.Summary().Cause)
		require.Regexp(t, c.lastTip+`\.$`, c.got.Summary().Action.Text)
	}
}
