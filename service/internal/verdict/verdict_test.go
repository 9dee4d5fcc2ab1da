package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A cluster holds the input for a Judge. By default, it has three brokers, which are also the quorum's voters, and three
// partitions of __consumer_offsets. Brokers 1, 2 and 3 lead partitions 0, 1 and 2, with 500, 1,000 and 1,500 groups.
type cluster struct {
	inspect.Facts

	view    inspect.View
	survey  inspect.Survey
	parts   []kafkawire.MetadataPartition
	options Options
}

// A change modifies the default cluster for one test case.
type change func(*cluster)

var silent = partitions.Broker{State: partitions.BrokerSilent, Cause: "connection refused", Remedy: partitions.CheckProcess}

var release = partitions.Release{Metadata: 10, CapsMinInSync: true}

func newJudge(changes ...change) *Judge {
	c := &cluster{
		view:   inspect.View{Brokers: []int32{1, 2, 3}, Topics: []inspect.Topic{{Name: "__consumer_offsets", MinInSync: 2}}},
		survey: inspect.Survey{Counts: map[kafkawire.KeyType]*inspect.Count{kafkawire.KeyTypeGroup: {Keys: map[int32]uint32{0: 500, 1: 1000, 2: 1500}}}},
	}
	c.View, c.Survey = &c.view, &c.survey
	c.Evidence = new(partitions.Evidence)
	c.Quorum = &inspect.Quorum{Leader: 1, Voters: []int32{1, 2, 3}}
	for i, replicas := range [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}} {
		c.parts = append(c.parts, kafkawire.MetadataPartition{Partition: int32(i), Leader: replicas[0], Replicas: replicas, ISR: replicas})
	}
	for _, apply := range changes {
		apply(c)
	}
	c.view.Topics[0].Partitions, _ = partitions.Read(&kafkawire.MetadataResponse{Topics: []kafkawire.MetadataTopic{{Partitions: c.parts}}}, release, "")
	return judgeOf(&c.Facts, c.options)
}

// judgeOf returns a Judge for the facts. It also updates the facts: a broker that has a replica but is missing from
// facts.Brokers is marked as down, unless the test has given it a state.
func judgeOf(facts *inspect.Facts, options Options) *Judge {
	facts.Evidence = cmp.Or(facts.Evidence, new(partitions.Evidence))
	note := func(p partitions.Partition) {
		for _, node := range partitions.NodesOf(p.Replicas).Without(facts.Brokers) {
			if slices.Contains(p.InSync, node) && p.Leader >= 0 {
				facts.Hosts.Working = partitions.NodesOf(facts.Hosts.Working, []int32{node})
			}
			if facts.Evidence.Broker(node).State == partitions.BrokerUp {
				facts.Evidence.Set(node, partitions.Broker{State: partitions.BrokerDown})
			}
		}
	}

	for _, topic := range facts.Topics {
		for _, p := range topic.Partitions {
			note(p)
		}
	}
	for _, topic := range facts.UserTopics {
		for p := range topic.All() {
			note(p)
		}
	}

	j, _ := NewJudge(facts, options, func() error { return nil })
	return j
}

// judge applies the changes to the default cluster, and returns the report on stopping the given nodes.
func judge(nodes []int32, changes ...change) *Report { return newJudge(changes...).Stop(nodes) }

func inSync(partition int, nodes ...int32) change {
	return func(c *cluster) { c.parts[partition].ISR = nodes }
}

func replicas(partition int, nodes ...int32) change {
	return func(c *cluster) { c.parts[partition].Replicas, c.parts[partition].ISR = nodes, nodes }
}

func down(node int32) change {
	return func(c *cluster) { c.view.Brokers = filter(c.view.Brokers, func(n int32) bool { return n != node }) }
}

func minInSync(n int32) change { return func(c *cluster) { c.view.Topics[0].MinInSync = n } }

func notSeen(kind inspect.GapKind) change {
	return func(c *cluster) {
		c.view.Gaps = []inspect.Gap{{Kind: kind, Topic: &c.view.Topics[0], Cause: inspect.DescribeTopics}}
	}
}

func broker1IsLoading(c *cluster) { c.survey.Loading = []int32{1} }
func broker3IsSilent(c *cluster)  { c.Evidence.Set(3, silent) }
func noQuorum(c *cluster)         { c.Quorum = &inspect.Quorum{} }
func noTopic(c *cluster)          { c.view.Topics[0].State, c.parts = inspect.Missing, nil }

func lastReplicaIsDown(c *cluster) {
	c.parts[2].Leader, c.parts[2].ISR, c.parts[2].OfflineReplicas = kafkawire.NoNode, []int32{3}, []int32{3}
	delete(c.survey.Counts[kafkawire.KeyTypeGroup].Keys, 2)
	c.view.Brokers, c.Quorum = []int32{1, 2}, &inspect.Quorum{}
}

func hideGroups(c *cluster) {
	c.survey.Counts[kafkawire.KeyTypeGroup].Gaps = []inspect.Gap{{Kind: inspect.GapKeys}}
}

// A reportCase pairs a Report with the values that the test expects in it.
type reportCase struct {
	got             *Report
	verdict         Verdict
	reasons         string
	waitingHelps    bool
	message, advice string
}

func checkReports(t *testing.T, cases map[string]reportCase) {
	t.Helper()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.reasons, reasonNames(c.got))
			require.Equal(t, c.verdict, c.got.Verdict)
			require.Equal(t, c.waitingHelps, c.got.WaitingHelps)
			for _, note := range c.got.safeStopNotes() { // holdings_test.go checks their words
				c.message += " " + sentence(note)
			}
			require.Equal(t, c.message, c.got.Message)
			hasConclusion := strings.HasSuffix(c.advice, "Waiting alone will not be enough.")
			if c.verdict != Safe && !c.waitingHelps && !hasConclusion {
				c.advice += " Waiting will not help."
			}
			require.Equal(t, c.advice, c.got.Advice.Text)
			checkSummary(t, c.got)
		})
	}
}

const unknown = "coordsvc cannot tell whether it is safe to stop broker 2, because "

var broker2 = []int32{2}

func TestOkToStopSaysWhetherGroupsWouldKeepAWorkingCoordinator(t *testing.T) {
	const accept = ", or add an exception for topic \"__consumer_offsets\" to accept the risk."
	checkReports(t, map[string]reportCase{
		"everything works": {judge([]int32{2, 2}), Safe, "", false,
			"It is safe to stop broker 2: 1,000 groups will move to another coordinator.", ""},
		"nothing moves": {judge(broker2, func(c *cluster) { c.parts[1].Leader = 1 }), Safe, "", false,
			"It is safe to stop broker 2: no coordinator will change.", ""},
		"groups hidden by ACLs don't change the verdict": {judge(broker2, hideGroups), Safe, "", false,
			"It is safe to stop broker 2: at least 1,000 groups will move to another coordinator.", ""},
		"no topic": {judge(broker2, noTopic), Safe, "", false,
			"It is safe to stop broker 2: it doesn't coordinate any groups or transactions.", ""},
		"no topic and no controller": {judge(broker2, noTopic, notSeen(inspect.GapNextLeaders)), Unknown, "NO_CONTROLLER", true,
			"Do not stop broker 2 yet, because the cluster has no active controller, so Kafka can't elect leaders.", "Wait until the cluster has elected a controller."},
		"the last broker": {judge(broker2, noTopic, func(c *cluster) { c.view.Brokers = broker2 }), NotSafe, "NO_BROKER_REMAINS", false,
			"It is not safe to stop broker 2: no broker would remain.", "Start another broker first."},
		"lagging replicas and a loading coordinator": {judge(broker2, inSync(0, 1, 2), minInSync(1), broker1IsLoading), Wait, "REPLICAS_LAGGING LOADING", true,
			"Do not stop broker 2 yet: replicas on broker 3 are not in sync in 1 partition of topic __consumer_offsets, and broker 1 is still loading group or transaction state.",
			"Wait until replicas on broker 3 are back in sync. Wait until broker 1 has finished loading."},
		"UNKNOWN is worse than WAIT": {judge(broker2, broker3IsSilent, broker1IsLoading), Unknown, "BROKER_SILENT LOADING", true,
			"Do not stop broker 2 yet, because there is no response from broker 3, which Kafka still lists.",
			"Check broker 3: start it if it has stopped, or restart it if it is hung."},
		"NOT_SAFE is worse than UNKNOWN": {judge(broker2, inSync(0, 1, 2), inSync(1, 2), broker3IsSilent), NotSafe, "NO_COORDINATOR COMMITS_FAIL BROKER_SILENT", true,
			"It is not safe to stop broker 2: 1,000 groups would have no coordinator, and 500 groups would be unable to commit.",
			"Check broker 3: start it if it has stopped, or restart it if it is hung. Wait until replicas on brokers 1 and 3 are back in sync."},
		"too many brokers at once, even without lag": {judge([]int32{3, 2}, inSync(0, 1, 2), noQuorum), NotSafe, "COMMITS_FAIL", false,
			"It is not safe to stop brokers 2 and 3 together: 3,000 groups would be unable to commit.",
			"Wait until replicas on broker 3 are back in sync. Stop fewer brokers at the same time. Waiting alone will not be enough."},
		"a single replica is unsafe even without lag": {judge(broker2, replicas(1, 2), inSync(0, 1, 2)), NotSafe, "NO_COORDINATOR COMMITS_FAIL", false,
			"It is not safe to stop broker 2: 1,000 groups would have no coordinator, and 500 groups would be unable to commit.",
			"Raise the replication factor of topic __consumer_offsets" + accept},
		"replication factor equals min.insync.replicas": {judge(broker2, replicas(0, 1, 2)), NotSafe, "COMMITS_FAIL", false,
			"It is not safe to stop broker 2: 500 groups would be unable to commit.",
			"Set a replication factor higher than min.insync.replicas for topic __consumer_offsets" + accept},
		"too few replicas, and one is down": {judge(broker2, replicas(1, 2, 3), inSync(1, 2), down(3), noQuorum),
			NotSafe, "NO_COORDINATOR", false, "It is not safe to stop broker 2: 1,000 groups would have no coordinator.",
			"Start broker 3. Set a replication factor higher than min.insync.replicas for topic __consumer_offsets" + accept},
		"brokers that are not involved": {judge(broker2, replicas(0, 1), replicas(1, 2, 1), replicas(2, 3), minInSync(1), broker3IsSilent, noQuorum), Safe, "", false,
			"It is safe to stop broker 2: 1,000 groups will move to another coordinator.", ""},
		"an unknown kind of failed check": {judge(broker2, func(c *cluster) {
			c.view.Gaps = []inspect.Gap{{Kind: "NEW", Fact: "the racks", Cause: inspect.Cause{Text: "upgrade Kafka"}}}
		}), Unknown, "FACT_NOT_SEEN", false, unknown + "coordsvc could not check the racks.", "Upgrade Kafka."},
		"no leader, and the stop changes nothing": {judge(broker2, lastReplicaIsDown), Wait, "ALREADY_FAILING", true,
			"Do not stop broker 2 yet: 1 partition of topic __consumer_offsets already has no leader or too few in-sync replicas.",
			"Start broker 3. Wait until every partition has a leader, and reassignments have finished. You can add an exception for broker 3 to proceed without broker 3. Any affected partitions will then stay offline or under-replicated."},
		"no leader yet": {judge(broker2, inSync(1, 2), func(c *cluster) {
			c.parts[1].Leader, c.survey.Counts[kafkawire.KeyTypeGroup].Keys = kafkawire.NoNode, nil
		}), NotSafe, "NO_LEADER", true,
			"It is not safe to stop broker 2: the clients of 1 coordinator partition would still have no coordinator.", "Wait until every partition has a leader, and reassignments have finished."},
		"the stopping broker itself lags and is loading": {judge(broker2, inSync(0, 1, 3), func(c *cluster) { c.survey.Loading = broker2 }), Safe, "", false,
			"It is safe to stop broker 2: 1,000 groups will move to another coordinator.", ""},
		"the next leader is missing the listener": {judge(broker2, func(c *cluster) { c.parts[1].OfflineReplicas = []int32{3} }), NotSafe, "NO_COORDINATOR", false,
			"It is not safe to stop broker 2: 1,000 groups would have no coordinator.",
			"Configure broker 3 with the listener that coordsvc uses, or point coordsvc at a listener that every broker has."},
		"hidden topic": {judge(broker2, notSeen(inspect.GapPartitions)), Unknown, "PARTITIONS_NOT_SEEN", false,
			unknown + "coordsvc can't read the metadata of __consumer_offsets.",
			"Grant coordsvc DESCRIBE and DESCRIBE_CONFIGS on all three internal topics, even if Kafka hasn't created them yet."},
		"hidden min.insync.replicas": {judge(broker2, minInSync(0), notSeen(inspect.GapMinInSync)), Unknown, "MIN_IN_SYNC_NOT_SEEN", false,
			unknown + "coordsvc can't read min.insync.replicas for __consumer_offsets.",
			"Grant coordsvc DESCRIBE_CONFIGS on each internal topic."},
		"Redpanda": {judge(broker2, noTopic, func(c *cluster) { c.view.Redpanda = true }), Unknown, "REDPANDA", false,
			unknown + "this cluster is Redpanda, which chooses coordinators differently from Kafka.", "Check the cluster with Redpanda's own tools."},
	})
}

func TestOkToStopPredictsTheImpactOnConsumerGroups(t *testing.T) {
	type row struct {
		fate            partitions.Fate
		next            int32
		cause, contents string
		counted         bool
	}
	rows := func(changes ...change) (list []row) {
		for _, o := range judge([]int32{2}, changes...).Outcomes {
			list = append(list, row{o.Fate, o.NextLeader, o.Cause, o.Partitions.String(), o.Partitions.NotCounted() == nil})
		}
		return list
	}

	require.Equal(t, []row{
		{partitions.NoCoordinator, 0, "no leader now", "the clients of 1 coordinator partition", false},
		{partitions.CommitsFail, 0, "1 left in sync, 2 needed", "500 groups", true},
		{partitions.Moves, 3, "", "1,000 groups", true},
	}, rows(inSync(0, 1, 2), lastReplicaIsDown))

	require.Equal(t, []row{
		{partitions.NoCoordinator, 0, "", "at least 1,000 groups", false},
		{partitions.Stays, 0, "", "the clients of 1 coordinator partition", false},
	}, rows(inSync(1, 2), lastReplicaIsDown))
}

func TestOkToStopListsWhatItCouldNotCheckAndWhy(t *testing.T) {
	require.Equal(t, "[whether broker 1 is healthy: connection refused groups in __consumer_offsets-2: Kafka can't list them while this partition has no leader]",
		fmt.Sprint(judge(broker2, lastReplicaIsDown, func(c *cluster) { c.Evidence.Set(1, silent) }).Gaps))
}
