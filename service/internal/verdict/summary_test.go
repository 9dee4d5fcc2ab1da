package verdict

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// checkSummary checks the rules that every report's summary must follow. Its Headline is short and contains its Cause. Its
// Action is empty exactly if the verdict is Safe, and starts with "Wait" only if waiting helps.
func checkSummary(t *testing.T, r *Report) {
	t.Helper()
	s := r.Summary()
	require.LessOrEqual(t, len(s.Headline), maxHeadline, s.Headline)
	require.Contains(t, s.Headline, s.Cause)
	require.Equal(t, r.Verdict == Safe, s.Action.Text == "", "%+v", s)
	if r.Verdict != Safe && !r.WaitingHelps {
		require.False(t, strings.HasPrefix(s.Action.Text, "Wait "), "%+v", s)
	}
}

func TestOkToStopSummaryExplainsTheVerdictAndWhatToDo(t *testing.T) {
	ignoreMuch := func(c *cluster) {
		c.options.IgnoreQuorum = true
		c.options.IgnorePartitionCount = true
	}
	withID := func(c *cluster) { c.view.ClusterID = "kVd6tyRoQ9qcP7mYHmLJwA" }
	named := func(c *cluster) { c.options.Cluster = "payments-production-europe-west" }
	silentQuorum := func(c *cluster) {
		c.Quorum = &inspect.Quorum{NotSeen: wasReset, Silent: true}
		c.view.Evidence = &partitions.Evidence{Frozen: true}
	}
	failedDisk := func(c *cluster) {
		c.parts[0].ISR = []int32{1, 2}
		c.parts[0].OfflineReplicas = []int32{3}
	}
	withDisk := newJudge(failedDisk, minInSync(1), broker1IsLoading)
	withDisk.facts.Topics[0].Partitions[0].OnFailedDisk = []int32{3}
	const (
		noMoves     = "Without a quorum, Kafka can't elect leaders or update the ISR."
		askProxy    = "Try again. If this persists, check the broker and any proxy in front of it."
		checkVoters = "Check that a majority of the controllers are running."
	)

	for name, c := range map[string]struct {
		got  *Report
		want Summary
	}{
		"stopping two brokers at once needs no further cause": {judge([]int32{1, 2}, noQuorum), Summary{
			Headline: "It is not safe to stop brokers 1 and 2 together.",
			Effects:  []string{"3,000 groups would be unable to commit."},
			Action:   suggest.Say("Stop them one at a time, and run this check before each stop."),
		}},
		"a repair comes before waiting": {withDisk.Stop(broker2), Summary{
			Headline: "Do not stop broker 2 yet, because a disk has failed on broker 3.", Cause: "a disk has failed on broker 3",
			Effects: []string{
				"1 partition of topic __consumer_offsets is already under-replicated, with broker 3 out of the ISR.",
				"Some consumer groups can't commit until broker 1 has loaded their offsets.",
			},
			Action: suggest.Say("Check the server log of broker 3 to see which disk failed. Repair the disk, and restart the broker. " +
				"If any partition is offline, don't wipe the disk, because it may hold that partition's only complete copy."),
		}},
		"a silent quorum is reported as a fault": {judge(broker2, named, silentQuorum), Summary{
			Headline: "Do not stop broker 2 in cluster payments-production-europe-west yet, because the controller quorum is not responding.",
			Cause:    "the controller quorum is not responding", Effects: []string{noMoves}, Action: suggest.Say(checkVoters),
		}},
		"a long headline drops the cluster id": {judge(broker2, withID, quorumNotSeenBy(wasReset)), Summary{
			Headline: "coordsvc cannot tell whether it is safe to stop broker 2, because it could not check the controller quorum.",
			Cause:    "it could not check the controller quorum", Effects: []string{"The connection was reset."}, Action: suggest.Say(askProxy),
		}},
		"a long headline keeps the cluster name": {judge(broker2, named, quorumNotSeenBy(wasReset)), Summary{
			Headline: "coordsvc cannot tell whether it is safe to stop broker 2 in cluster payments-production-europe-west.",
			Effects:  []string{"It could not check the controller quorum.", "The connection was reset."}, Action: suggest.Say(askProxy),
		}},
		"a safe verdict keeps the cluster id and the caveat": {judge(broker2, withID, quorumNotSeenBy(inspect.Cause{Text: "no API"})), Summary{
			Headline: "It is safe to stop broker 2 in cluster kVd6tyRoQ9qcP7mYHmLJwA, but coordsvc could not check everything.",
			Effects:  []string{"coordsvc could not check the controller quorum (no API).", "Broker 2 holds 3 replicas."},
		}},
		"an ignored check is not reported as failed": {judge(broker2, withID, ignoreMuch), Summary{
			Headline: "It is safe to stop broker 2 in cluster kVd6tyRoQ9qcP7mYHmLJwA, but exceptions limited this check.",
			Effects:  []string{"This check ignored the controller quorum and the internal topics' partition count.", "Broker 2 holds 3 replicas."},
		}},
	} {
		t.Run(name, func(t *testing.T) { require.EqualExportedValues(t, c.want, c.got.Summary()) })
	}
}

// The advice for a node that can't stop alone must offer no exception, because the operator would add it to the check of
// all nodes.
func TestOkToStopAdvisesOneAtATimeOnlyIfEachNodeMayStopAlone(t *testing.T) {
	const (
		oneAtATime = "Stop them one at a time, and run this check before each stop."
		notAlone   = " alone doesn't pass this check either. "
	)
	byRack := func(c *cluster) { c.options.ByRack = true }

	for name, c := range map[string]struct {
		got  *Report
		want string
	}{
		"a healthy cluster":   {judge(nodes("12")), oneAtATime},
		"healthy controllers": {judge(nodes("89"), voters("189", "")), oneAtATime},
		"a rack":              {judge(nodes("12"), voters("789", ""), byRack), oneAtATime},
		"an ignored broker":   {judge(nodes("12"), topic("a", "1234", "123", 2), ignoreBroker4), oneAtATime},
		"a broker is down":    {judge(nodes("12"), topic("a", "1234", "123", 1)), "Broker 1" + notAlone + "Start broker 4."},
		"a broker is silent": {judge(nodes("12"), broker3IsSilent),
			"Broker 1" + notAlone + "Check broker 3: start it if it has stopped, or restart it if it is hung."},
		"one of them is loading": {judge(nodes("12"), broker1IsLoading),
			"Broker 2" + notAlone + "Wait until broker 1 has finished loading."},
		"one of them has the only replica": {judge(nodes("12"), topic("a", "2", "2", 1)),
			"Broker 2" + notAlone + `Raise the replication factor of topic "a".`},
		"another voter lags": {judge(nodes("89"), voters("189", "1")),
			"Controller 8" + notAlone + "Start controller 1 if it is down, and wait until it has caught up."},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, NotSafe, c.got.Verdict)
			require.False(t, c.got.WaitingHelps)
			require.Equal(t, suggest.Say(c.want), c.got.Summary().Action)
		})
	}
}

// A hung broker can look down to Kafka, although its process still runs. So the advice to start a broker must also mention
// restarting it. That hint must appear even if the report has a worse problem, here a topic with a single replica.
func TestAdviceForADownBrokerMentionsThatItMayBeHung(t *testing.T) {
	j := newJudge(topic("a", "24", "2", 1), topic("b", "2", "2", 1))
	j.facts.Evidence.Set(4, partitions.Broker{State: partitions.BrokerDown, Remedy: partitions.StartOrRestart})
	r := j.Stop(broker2)
	const want = "Start broker 4. If broker 4 is still running, its process is hung, so restart it."
	require.Contains(t, r.Summary().Action.Text, want)
	require.Contains(t, r.Advice.Text, want)
}
