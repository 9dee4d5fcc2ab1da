package verdict

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/text/suggest"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// A ruleCase is like a [reportCase], but doesn't depend on the report's wording.
type ruleCase struct {
	got          *Report
	verdict      Verdict
	reasons      string
	waitingHelps bool
}

// checkRules checks each case. It repeats each ok-to-stop case with the index that the partitions command uses.
func checkRules(t *testing.T, cases map[string]ruleCase) {
	t.Helper()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.reasons, reasonNames(c.got), c.got.Message)
			require.Equal(t, c.verdict, c.got.Verdict)
			require.Equal(t, c.waitingHelps, c.got.WaitingHelps, c.got.Advice.Text)
			checkSummary(t, c.got)

			if !c.got.whole {
				c.got.IndexByBroker()
				indexed := c.got.Judge.Stop(c.got.Nodes)
				require.Equal(t, c.got.Message, indexed.Message)
				require.Equal(t, c.got.Summary(), indexed.Summary())
			}
		})
	}
}

// A layout describes a partition as Metadata does. The fields are strings of digits (see [nodes]).
type layout struct {
	leader, replicas, isr, offline string

	hidden bool // the leader lacks the listener that coordsvc uses
}

func (l layout) metadata(index int) kafkawire.MetadataPartition {
	p := kafkawire.MetadataPartition{Partition: int32(index), Leader: kafkawire.NoNode, Replicas: nodes(l.replicas), ISR: nodes(l.isr), OfflineReplicas: nodes(l.offline)}
	if l.leader != "" {
		p.Leader = nodes(l.leader)[0]
	}
	if l.hidden {
		p.ErrorCode = kafkawire.ErrListenerNotFound
	}
	return p
}

// topicWith adds the user topic "a". An offline replica on broker 1, 2 or 3 is on a failed disk, since those brokers are up.
func topicWith(minInSync int32, list ...layout) change {
	return topicOfRelease(release, minInSync, list...)
}

func topicOfRelease(r partitions.Release, minInSync int32, list ...layout) change {
	return func(c *cluster) {
		described := &kafkawire.MetadataTopic{Name: "a"}
		for index, l := range list {
			described.Partitions = append(described.Partitions, l.metadata(index))
		}

		t := inspect.NewUserTopic(described, &partitions.Reader{Release: r, Running: c.view.Brokers})
		t.MinInSync = minInSync
		c.UserTopics = append(c.UserTopics, t)
	}
}

// offsetsWith replaces partition 1 of __consumer_offsets.
func offsetsWith(l layout) change { return func(c *cluster) { c.parts[1] = l.metadata(1) } }

func unchecked(node int32) change {
	return func(c *cluster) {
		c.Evidence.Set(node, partitions.Broker{State: partitions.BrokerNotChecked, Cause: "it is slow", Advice: suggest.Say("Try again.")})
	}
}

func ignoreBroker3(c *cluster) { c.options.IgnoreBrokers = []int32{3} }
func onZooKeeper(c *cluster)   { c.Quorum = &inspect.Quorum{ZooKeeper: true} }

func twoClusters(c *cluster) {
	c.Mixed = &inspect.AddressProblem{Message: "there are two clusters", Advice: "Correct the addresses."}
}

func TestVerdictsIfABrokerLacksTheListener(t *testing.T) {
	leads := layout{hidden: true, replicas: "421", isr: "421", offline: "4"}
	leadsShortISR := layout{hidden: true, replicas: "421", isr: "42", offline: "4"}
	leadsNext := layout{leader: "2", replicas: "241", isr: "241", offline: "4"}
	follows := layout{leader: "2", replicas: "214", isr: "214", offline: "4"}
	unlisted := unchecked(4)

	checkRules(t, map[string]ruleCase{
		"is-whole, it leads a user topic": {isWhole(unlisted, topicWith(2, leads)), Wait, "ALREADY_FAILING", false},
		"is-whole, it is a coordinator":   {isWhole(unlisted, offsetsWith(leads)), Wait, "ALREADY_FAILING", false},
		"is-whole, it only follows":       {isWhole(unlisted, topicWith(2, leadsNext)), Safe, "", false},
		"is-whole, it gets a new replica": {isWhole(unlisted, topic("a", "124", "12", 1), moving("a", "4", "")), Safe, "", false},

		"it keeps leading a user topic": {judge(broker2, unlisted, topicWith(2, leads)), Safe, "", false},
		"it leads, and a follower lags": {judge(broker2, unlisted, topicWith(2, leadsShortISR)), NotSafe, "WRITES_FAIL", true},
		"it is a coordinator":           {judge(broker2, unlisted, offsetsWith(leads)), NotSafe, "NO_LEADER", false},
		"it would become the leader":    {judge(broker2, unlisted, topicWith(2, leadsNext)), NotSafe, "TOPICS_OFFLINE", false},
		"it would stay a follower":      {judge(broker2, unlisted, topicWith(2, follows)), Safe, "", false},
	})
}

func TestOkToStopBlamesTheStopOnlyForHarmThatItWouldCause(t *testing.T) {
	emptyISR := topicWith(1, layout{replicas: "42", offline: "4"})
	failsElsewhere := topicWith(2, layout{leader: "2", replicas: "231", isr: "231"}, layout{leader: "1", replicas: "13", isr: "1"})

	checkRules(t, map[string]ruleCase{
		"a clean election is possible":       {judge(broker2, topic("a", "21", "21", 1), unclean), Safe, "", false},
		"no replica for an unclean election": {judge(broker2, topic("a", "2", "2", 1), unclean), NotSafe, "TOPICS_OFFLINE", false},
		"the ISR is already empty":           {judge(broker2, emptyISR, unclean), Wait, "ALREADY_FAILING", true},
		"an election has not finished":       {judge(broker2, topicWith(1, layout{replicas: "123", isr: "123"})), Wait, "ALREADY_FAILING", true},
		"the ISR would not shrink":           {judge(broker2, topic("a", "123", "1", 1)), Safe, "", false},
		"the lagging broker stops too":       {judge(nodes("23"), noTopic, noQuorum, topic("a", "123", "12", 1)), Safe, "", false},
		"a partition fails on other brokers": {judge(broker2, failsElsewhere), Safe, "", false},
		"a reassignment's target is down":    {judge(broker2, topic("a", "124", "12", 1), moving("a", "4", "")), Safe, "", false},
		"the broker has already stopped":     {judge(nodes("4"), replicas(0, 1, 2, 4), inSync(0, 1, 2)), Safe, "", false},
	})
}

// Before Kafka 3.7, such a partition rejects writes with acks=all even if all its replicas are in sync.
func TestVerdictsIfMinInSyncReplicasExceedsTheReplicationFactor(t *testing.T) {
	withISR := func(isr string) change {
		return topicOfRelease(partitions.Release{Metadata: 10}, 3, layout{leader: "2", replicas: "21", isr: isr})
	}

	checkRules(t, map[string]ruleCase{
		"is-whole, all in sync":      {isWhole(withISR("21")), Wait, "ALREADY_FAILING", false},
		"is-whole, a replica lags":   {isWhole(withISR("2")), Wait, "ALREADY_FAILING", false},
		"the replica is moving away": {judge(broker2, withISR("2"), moving("a", "1", "2")), NotSafe, "TOPICS_OFFLINE", true},
	})
}

func TestVerdictsIfADiskHasFailed(t *testing.T) {
	follower := layout{leader: "2", replicas: "213", isr: "21", offline: "3"}
	lagging := layout{leader: "2", replicas: "213", isr: "23"}
	onlyReplica := topicWith(1, layout{replicas: "3", isr: "3", offline: "3"})
	lastInSync := topicWith(1, layout{replicas: "31", isr: "3", offline: "3"})

	checkRules(t, map[string]ruleCase{
		"the broker stops for the repair": {judge(nodes("3"), onlyReplica), Safe, "", false},
		"another broker stops":            {judge(broker2, topicWith(1, follower)), Wait, "DISK_FAILED REPLICAS_LAGGING", false},
		"the disk's broker is ignored":    {judge(broker2, topicWith(1, follower), ignoreBroker3), Safe, "", false},

		"is-whole":                                {isWhole(onlyReplica), Wait, "DISK_FAILED ALREADY_FAILING", false},
		"is-whole ignores the only replica":       {isWhole(onlyReplica, ignoreBroker3), Safe, "", false},
		"is-whole needs the last in-sync replica": {isWhole(lastInSync, ignoreBroker3), Wait, "DISK_FAILED ALREADY_FAILING", false},
	})

	onlyLag := judge(broker2, topicWith(2, lagging))
	require.True(t, onlyLag.Topics.Worst[0].WaitingHelps)

	diskAndLag := judge(broker2, topicWith(2, follower, lagging))
	require.False(t, diskAndLag.Topics.Worst[0].WaitingHelps)
	require.False(t, diskAndLag.Reasons[0].WaitingHelps)
}

func TestIgnoreFlagsCoverOnlyTheFailuresThatTheyName(t *testing.T) {
	canRecover := topicWith(2, layout{leader: "1", replicas: "124", isr: "1", offline: "4"})

	checkRules(t, map[string]ruleCase{
		"writes need the ignored broker":        {isWhole(topic("a", "13", "1", 2), ignoreBroker3), Safe, "", false},
		"the ignored broker works":              {judge(broker2, topic("a", "32", "3", 2), ignoreBroker3), Wait, "ALREADY_FAILING", false},
		"writes can recover without it":         {judge(broker2, canRecover, ignoreBroker4), Wait, "ALREADY_FAILING", false},
		"it had the last in-sync replica":       {isWhole(topic("a", "41", "4", 1), ignoreBroker4), Wait, "BROKER_DOWN ALREADY_FAILING", true},
		"a down broker has only ignored topics": {isWhole(topic("a", "14", "1", 1), ignoreTopics("a")), Safe, "", false},
	})
}

func TestVerdictIsUnknownOnlyIfItDependsOnTheBrokerThatDidNotRespond(t *testing.T) {
	leadsQuorum := func(c *cluster) { c.Quorum = &inspect.Quorum{Leader: 3, Voters: nodes("389")} }
	badAddress := func(c *cluster) {
		c.AddressProblems = []inspect.AddressProblem{{Nodes: nodes("3"), Message: "the address is wrong", Advice: "Correct it."}}
	}

	checkRules(t, map[string]ruleCase{
		"is-whole needs every broker":     {isWhole(noTopic, unchecked(3)), Unknown, "BROKER_SILENT", true},
		"a voter, while another stops":    {judge(broker2, noTopic, unchecked(3)), Unknown, "BROKER_SILENT", true},
		"a voter, while no voter stops":   {judge(broker2, noTopic, leadsQuorum, unchecked(3)), Safe, "", false},
		"the stopping broker leads":       {judge(broker2, unchecked(2)), Unknown, "BROKER_SILENT", true},
		"the leader of a user topic":      {judge(broker2, topic("a", "321", "321", 1), broker3IsSilent), Unknown, "BROKER_SILENT", true},
		"its address is wrong":            {judge(broker2, badAddress, unchecked(3)), Unknown, "WRONG_ADDRESS", false},
		"it is also known to have failed": {judge(broker2, badAddress, broker3IsSilent), Unknown, "BROKER_SILENT", true},
	})
}

func TestVerdictIsUnknownWithoutAControllerConfigsOrASingleCluster(t *testing.T) {
	noController := func(c *cluster) { c.Gaps = []inspect.Gap{{Kind: inspect.GapNextLeaders}} }
	heldBack := func(c *cluster) {
		overdue := inspect.Cause{Text: "it is overdue", Failed: true, Overdue: true, ZooKeeper: true, Backoff: true}
		c.ZooKeeper = overdue
		c.Evidence.ZooKeeperInDoubt = true
		c.Gaps = []inspect.Gap{{Kind: inspect.GapMinInSync, Topic: &c.Topics[0], Cause: overdue}}
	}

	checkRules(t, map[string]ruleCase{
		"is-whole, no controller":              {isWhole(noController), Unknown, "NO_CONTROLLER", true},
		"is-whole, two clusters":               {isWhole(twoClusters), Unknown, "MIXED_CLUSTERS", false},
		"is-whole, a config request hangs":     {isWhole(heldBack), Unknown, "ZOOKEEPER_SILENT", true},
		"a request hangs for an ignored topic": {judge(broker2, onZooKeeper, heldBack, ignoreTopics("__*")), Unknown, "ZOOKEEPER_SILENT", true},
		"configs are denied, strict":           {judge(broker2, topic("a", "123", "123", 0), strict), Unknown, "TOPICS_NOT_SEEN", false},
	})
}

// With ZooKeeper, a dead broker disappears from the list of brokers a moment before it leaves the ISRs.
func TestOkToStopDoesNotCountOnABrokerThatHasJustDied(t *testing.T) {
	lastInLine := layout{leader: "2", replicas: "214", isr: "214"}
	nextInLine := layout{leader: "2", replicas: "2413", isr: "2413", offline: "4"}

	checkRules(t, map[string]ruleCase{
		"writes need it":                         {judge(broker2, onZooKeeper, topicWith(2, lastInLine)), NotSafe, "WRITES_FAIL", true},
		"commits need it":                        {judge(broker2, onZooKeeper, offsetsWith(lastInLine)), NotSafe, "COMMITS_FAIL", true},
		"with KRaft, it only lacks the listener": {judge(broker2, offsetsWith(lastInLine)), Safe, "", false},
		"it would have been the leader":          {judge(broker2, onZooKeeper, topicWith(2, nextInLine)), Wait, "REPLICAS_LAGGING", true},
		"it would have been the coordinator":     {judge(broker2, onZooKeeper, offsetsWith(nextInLine)), Wait, "REPLICAS_LAGGING", true},
	})

	outcome := judge(broker2, onZooKeeper, offsetsWith(lastInLine)).Outcomes[0]
	require.Equal(t, "1 left in sync, 2 needed", outcome.Cause)
}

// Kafka keeps the old replicas until the reassignment ends, so they still cover for a stopping broker.
func TestWaitingHelpsIfAReplicaLagsWhileTheReplicationFactorIsBeingLowered(t *testing.T) {
	fiveBrokers := func(c *cluster) { c.Brokers = nodes("12345") }
	withISR := func(isr string) *Report {
		return judge(broker2, fiveBrokers, topic("a", "25134", isr, 2), moving("a", "5", "134"))
	}

	checkRules(t, map[string]ruleCase{
		"an old replica lags": {withISR("213"), Wait, "REPLICAS_LAGGING", true},
		"it has caught up":    {withISR("2134"), Safe, "", false},
	})
}

// reasonNames returns the names of a report's reasons, separated by spaces.
func reasonNames(r *Report) string {
	var names []string
	for _, reason := range r.Reasons {
		names = append(names, reason.Name)
	}
	return strings.Join(names, " ")
}
