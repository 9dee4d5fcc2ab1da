package verdict

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

func TestFirstDenialNamesEveryPermissionThatWasNotTriedOut(t *testing.T) {
	const topics, groups, transactions = "DESCRIBE on TOPIC *, DESCRIBE_CONFIGS on TOPIC *", "DESCRIBE on GROUP *", "DESCRIBE on TRANSACTIONAL_ID *"
	denial := func(operation, resourceType, name string) inspect.Cause {
		return inspect.Cause{Text: "grant more", MissingACL: inspect.ACL{Operation: operation, ResourceType: resourceType, ResourceName: name}}
	}
	seesCluster := func(c *cluster) { c.SeesAllGroups = true }
	seesGroups := func(c *cluster) { c.Resizes = []inspect.Resize{{Topic: &c.Topics[0]}} }
	seesTopics := topic("a", "123", "123", 1)
	noCluster := quorumNotSeenBy(denial("DESCRIBE", "CLUSTER", ""))
	noGroups := func(c *cluster) {
		c.Resizes = []inspect.Resize{{Topic: &c.Topics[0], NotSeen: denial("DESCRIBE", "GROUP", "*")}}
	}
	noInternalTopic := func(c *cluster) {
		c.Gaps = []inspect.Gap{{Kind: inspect.GapPartitions, Topic: &c.Topics[0], Cause: denial("DESCRIBE", "TOPIC", "__consumer_offsets")}}
	}

	for name, c := range map[string]struct {
		changes []change
		want    []string
	}{
		"nothing is denied":     {[]change{strict}, nil},
		"a request failed":      {[]change{strict, quorumNotSeenBy(wasReset)}, nil},
		"not strict":            {[]change{noCluster}, nil},
		"only the cluster":      {[]change{strict, noCluster, seesGroups, seesTopics}, []string{transactions}},
		"only the groups":       {[]change{strict, seesCluster, noGroups, seesTopics}, []string{transactions}},
		"no user topic yet":     {[]change{strict, seesCluster, noGroups}, []string{topics, transactions}},
		"no configs were read":  {[]change{strict, seesCluster, noGroups, noTopic, minInSync(0)}, []string{topics, transactions}},
		"an internal topic":     {[]change{strict, seesCluster, noInternalTopic, seesTopics}, []string{topics, groups, transactions}},
		"the cluster is unused": {[]change{strict, noInternalTopic}, []string{topics, "DESCRIBE on CLUSTER", groups, transactions}},
	} {
		for _, r := range []*Report{judge(broker2, c.changes...), isWhole(c.changes...)} {
			var got []string
			for _, gap := range filter(r.Gaps, gapsOfKind(inspect.GapPermission)) {
				got = append(got, gap.Cause.MissingACL.Permission(false))
			}
			require.Equal(t, strings.Join(c.want, ", "), strings.Join(got, ", "), name)
		}
	}

	r := judge(broker2, strict, noCluster, seesGroups, func(c *cluster) { c.options.IAM = true })
	require.Equal(t, "whether it has kafka-cluster:DescribeTransactionalId on TRANSACTIONAL_ID *", r.Gaps[len(r.Gaps)-1].Fact)
}

func TestEachDeniedFactIsEitherInTheSummaryOrAGapOfItsOwn(t *testing.T) {
	for name, c := range map[string]struct {
		other     change
		inSummary bool
	}{
		"the only problem": {func(*cluster) {}, true},
		"replicas lag":     {topic("a", "123", "23", 1), true},
		"a silent broker":  {broker3IsSilent, true},
		"another denial":   {notSeen(inspect.GapPartitions), false},
		"an only replica":  {topic("a", "2", "2", 1), false},
	} {
		r := judge(broker2, strict, quorumNotSeenBy(noACL), c.other)
		summary := r.Summary()
		text := summary.Headline + strings.Join(summary.Effects, " ")
		require.Equal(t, c.inSummary, strings.Contains(text, "could not check the controller quorum"), "%s: %s", name, text)
		require.Equal(t, c.inSummary, filter(r.Gaps, gapsOfKind(inspect.GapQuorum))[0].InSummary, name)
	}
}
