package verdict

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

func withIgnoreQuorum(c *cluster) { c.options.IgnoreQuorum = true }

// Some Kafka versions report only each voter's offset, so a dead voter looks up to date while the cluster is idle.
func TestVoterWhoseBrokerIsDownDoesNotCountIfKafkaReportsOnlyOffsets(t *testing.T) {
	byOffsets := func(c *cluster) { c.Quorum.ByOffsets = true }
	onlyQuorum := ignoreTopics("__*")

	checkDecisions(t, map[string]decisionCase{
		"a voter's broker is down":       {judge(broker2, onlyQuorum, byOffsets, down(3)), NotSafe, "NO_MAJORITY", true},
		"all brokers are up":             {judge(broker2, onlyQuorum, byOffsets), Safe, "", false},
		"the quorum leader has answered": {judge(broker2, onlyQuorum, byOffsets, down(1)), Safe, "", false},
		"Kafka reports catch-up times":   {judge(broker2, onlyQuorum, down(3)), Safe, "", false},
	})
}

func TestStoppingAVoterNeedsAResponseFromTheOtherVoters(t *testing.T) {
	checkDecisions(t, map[string]decisionCase{
		"a voter stops":         {judge(broker2, noTopic, broker3IsSilent), Unknown, "BROKER_SILENT", true},
		"another broker stops":  {judge(broker2, noTopic, broker3IsSilent, voters("139", "")), Safe, "", false},
		"the quorum is ignored": {judge(broker2, noTopic, broker3IsSilent, withIgnoreQuorum), Safe, "", false},
	})
}

func TestIgnoreQuorumAppliesUnlessABrokerNeedsAQuorumThatIsDown(t *testing.T) {
	noMajority := func(c *cluster) {
		voters("189", "89")(c)
		c.Evidence.Frozen = true
	}

	checkDecisions(t, map[string]decisionCase{
		"a voter lags, is-whole":          {isWhole(withIgnoreQuorum, voters("189", "9")), Safe, "", false},
		"ACLs hide the quorum":            {judge(broker2, withIgnoreQuorum, quorumNotSeenBy(noACL), strict), Safe, "", false},
		"the request failed":              {judge(broker2, withIgnoreQuorum, quorumNotSeenBy(wasReset), strict), Safe, "", false},
		"no majority, is-whole":           {isWhole(withIgnoreQuorum, noMajority), Wait, "VOTERS_LAGGING", true},
		"no majority, a broker stops":     {judge(broker2, withIgnoreQuorum, noMajority), NotSafe, "NO_MAJORITY", true},
		"no majority, a controller stops": {judge(nodes("9"), withIgnoreQuorum, noMajority), Safe, "", false},
	})
}

func TestWaitingHelpsIfTheQuorumCanRecover(t *testing.T) {
	checkDecisions(t, map[string]decisionCase{
		"a request failed, strict":       {judge(broker2, quorumNotSeenBy(wasReset), strict), Unknown, "QUORUM_SILENT", true},
		"an ignored voter is up to date": {judge(broker2, voters("249", "9"), ignoreBroker4), NotSafe, "NO_MAJORITY", true},
	})
}

func TestStoppingARackWaitsIfOneMoreMissingControllerWouldBreakTheQuorum(t *testing.T) {
	byRack := func(c *cluster) { c.options.ByRack = true }

	checkDecisions(t, map[string]decisionCase{
		"no voter to spare":            {judge(broker2, byRack, voters("189", "9")), Wait, "RACK_MAY_HAVE_VOTER", true},
		"the missing voter is ignored": {judge(broker2, byRack, voters("148", "4"), ignoreBroker4), Wait, "RACK_MAY_HAVE_VOTER", false},
		"one voter to spare":           {judge(broker2, byRack, voters("16789", "9")), Safe, "", false},
		"the other voters have racks":  {judge(broker2, byRack, voters("139", "9")), Safe, "", false},
		"the only voter":               {judge(broker2, byRack, voters("9", "")), Wait, "RACK_MAY_HAVE_VOTER", false},
		"the quorum is ignored":        {judge(broker2, byRack, voters("189", "9"), withIgnoreQuorum), Safe, "", false},
	})
}

func TestStoppingAHostWaitsIfANeededControllerMayRunOnIt(t *testing.T) {
	byHost := func(c *cluster) { c.options.ByHost = true }

	checkDecisions(t, map[string]decisionCase{
		"no voter to spare":            {judge(broker2, byHost, voters("789", "9")), Wait, "HOST_MAY_HAVE_VOTER", true},
		"the only voter":               {judge(broker2, byHost, voters("9", "")), Wait, "HOST_MAY_HAVE_VOTER", false},
		"one voter to spare":           {judge(broker2, byHost, voters("789", "")), Safe, "", false},
		"the broker is the spare":      {judge(broker2, byHost, voters("289", "")), Safe, "", false},
		"the other voters are brokers": {judge(broker2, byHost, voters("139", "9")), Safe, "", false},
		"the quorum is ignored":        {judge(broker2, byHost, voters("789", "9"), withIgnoreQuorum), Safe, "", false},
	})
}

func TestOkToStopReportsWhetherTheStopBreaksAnIgnoredQuorum(t *testing.T) {
	require.True(t, judge(broker2, withIgnoreQuorum, voters("129", "9")).BreaksQuorum())
	require.False(t, judge(broker2, withIgnoreQuorum).BreaksQuorum())
	require.False(t, judge(broker2, withIgnoreQuorum, noQuorum).BreaksQuorum())
}

func TestStoppingAControllersHostWaitsIfABrokerThatCannotStopMayRunOnIt(t *testing.T) {
	controller, dedicated := nodes("9"), voters("789", "")
	byHost := func(c *cluster) { c.options.ByHost, c.options.MayShareHost = true, nodes("123") }
	onlyReplica := topic("a", "2", "2", 1)
	lagging := topic("b", "123", "13", 2)

	checkDecisions(t, map[string]decisionCase{
		"every broker can stop":        {judge(controller, byHost, dedicated), Safe, "", false},
		"some brokers vote":            {judge(controller, byHost, voters("129", "")), Safe, "", false},
		"the named controller is down": {judge(controller, byHost, voters("789", "9")), Safe, "", false},
		"an only replica":              {judge(controller, byHost, dedicated, onlyReplica), Wait, "HOST_MAY_HAVE_BROKER", false},
		"the topic is ignored":         {judge(controller, byHost, dedicated, onlyReplica, ignoreTopics("a")), Safe, "", false},
		"the quorum is ignored":        {judge(controller, byHost, dedicated, onlyReplica, withIgnoreQuorum), Wait, "HOST_MAY_HAVE_BROKER", false},
		"the controller's id":          {judge(controller, dedicated, onlyReplica), Safe, "", false},
		"a replica lags":               {judge(controller, byHost, dedicated, lagging), Wait, "HOST_MAY_HAVE_BROKER", true},
		"both":                         {judge(controller, byHost, dedicated, onlyReplica, lagging), Wait, "HOST_MAY_HAVE_BROKER", false},
		"a broker is silent":           {judge(controller, byHost, dedicated, broker3IsSilent), Wait, "HOST_MAY_HAVE_BROKER", true},
	})

	excepted := judge(controller, byHost, dedicated, onlyReplica, lagging, ignoreTopics("a", "b"))
	require.Contains(t, excepted.Message, `this check ignored topics "a" and "b"`)
	require.Equal(t, 2, excepted.Ignored.Topics.Count, "a topic counts once, although several brokers have it")

	denied := judge(controller, byHost, dedicated, minInSync(0), notSeen(inspect.GapMinInSync))
	require.Equal(t, Unknown, denied.Verdict, "a config that coordsvc can't read is no fault of Kafka")
	require.Contains(t, denied.Summary().Headline, "cannot tell")

	deniedAndUnsafe := judge(controller, byHost, dedicated, minInSync(0), notSeen(inspect.GapMinInSync), onlyReplica, lagging)
	require.Equal(t, Wait, deniedAndUnsafe.Verdict)
	require.Contains(t, deniedAndUnsafe.Advice.Text, `topic "a"`)
	deniedAndLagging := judge(controller, byHost, dedicated, minInSync(0), notSeen(inspect.GapMinInSync), lagging)
	require.Contains(t, deniedAndLagging.Advice.Text, "Waiting alone will not be enough.")
	require.Contains(t, judge(controller, byHost, dedicated, broker3IsSilent).Advice.Text, "Check broker 3")
	require.Regexp(t, `^Try again in a few seconds, .* instead of the host\.$`, judge(controller, byHost, dedicated, leaderRefuses).Advice.Text)
	require.Contains(t, judge(controller, byHost, dedicated, onlyReplica).Advice.Text, "Waiting will not help.")
	briefAndLasting := judge(controller, byHost, dedicated, leaderRefuses, onlyReplica).Advice.Text
	require.Contains(t, briefAndLasting, `topic "a"`, "a brief fault must not hide a lasting one")
	require.Regexp(t, `Try again in a few seconds, .* Waiting alone will not be enough\.$`, briefAndLasting)
	require.Regexp(t, `accept the risk\. Waiting will not help\.$`, judge(controller, byHost, voters("9", ""), lagging).Advice.Text)

	both := judge(controller, byHost, dedicated, onlyReplica, lagging)
	require.EqualExportedValues(t, Summary{
		Headline: "Do not stop controller 9 yet, because broker 2 may run on this host under another name.",
		Cause:    "broker 2 may run on this host under another name",
		Effects:  []string{`It is not safe to stop broker 2, because 1 partition of topic "a" would go offline.`},
		Action: suggest.Say(`Raise the replication factor of topic "a", or add `, suggest.IgnoreTopics([]string{"a"}), " to accept the risk. ",
			"If you know which nodes will stop, pass their ids instead of the host."),
	}, both.Summary())
	require.Subset(t, judge(controller, byHost, dedicated).Needed(), nodes("123"), "the second look must cover every broker")
}
