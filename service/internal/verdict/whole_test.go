package verdict

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

func isWhole(changes ...change) *Report { return newJudge(changes...).Whole(nil, nil) }

func TestIsWholeFailsWhileWritesNeedAReplicaThatIsBeingAdded(t *testing.T) {
	for effect, r := range map[string]*Report{
		"writes with acks=all fail": isWhole(topic("a", "12", "1", 2), moving("a", "2", "")),
		"can't commit":              isWhole(replicas(0, 1, 2), inSync(0, 1), moving("__consumer_offsets", "2", "")),
	} {
		summary := r.Summary()
		require.Equal(t, "The cluster is not healthy, because a reassignment is still copying replicas to broker 2.", summary.Headline)
		require.Contains(t, summary.Effects[0], effect)
		require.Contains(t, summary.Action.Text, "throttle")
		require.True(t, r.WaitingHelps)
	}

	alsoLagging := isWhole(topic("a", "12", "1", 2), moving("a", "2", ""), inSync(0, 1, 2))
	require.Equal(t, "replicas on brokers 2 and 3 are not in sync", alsoLagging.Summary().Cause)
}

func TestIsWholeNeedsMinInSyncReplicasDuringAReassignment(t *testing.T) {
	adding := moving("a", "2", "")
	userFails := func(c *cluster) { c.UserTopics[0].NotSeen = &wasReset }
	internalFails := func(c *cluster) {
		c.Topics[0].MinInSync = 0
		c.Gaps = []inspect.Gap{{Kind: inspect.GapMinInSync, Topic: &c.Topics[0], Cause: wasReset}}
	}

	for name, c := range map[string]struct {
		got  *Report
		want Verdict
	}{
		"enough replicas are in sync":      {isWhole(topic("a", "132", "13", 2), adding), Safe},
		"the topic is ignored":             {isWhole(topic("a", "12", "1", 2), adding, ignoreTopics("a")), Safe},
		"a third replica is ignored":       {isWhole(topic("a", "142", "1", 2), adding, ignoreBroker4), Wait},
		"the configs are denied":           {isWhole(topic("a", "12", "1", 0), adding), Safe},
		"no configs of the user topic":     {isWhole(topic("a", "12", "1", 0), adding, userFails), Unknown},
		"no configs of the internal topic": {isWhole(inSync(0, 1), moving("__consumer_offsets", "23", ""), internalFails), Unknown},
		"no configs of another topic":      {isWhole(topic("a", "12", "1", 1), adding, internalFails), Safe},
	} {
		require.Equal(t, c.want, c.got.Verdict, "%s: %s", name, c.got.Message)
	}
}

func TestIsWholeSaysIfACLsKeptItFromCheckingZooKeeper(t *testing.T) {
	const (
		caveat  = "is healthy as far as coordsvc can tell: coordsvc could not check whether ZooKeeper is up (grant "
		healthy = "is healthy: all 3 brokers are up"
	)
	zooKeeper := func(c *cluster) { c.Quorum = &inspect.Quorum{ZooKeeper: true} }
	internalDenied := notSeen(inspect.GapMinInSync)
	userDenied := topic("a", "12", "12", 0)

	for name, c := range map[string]struct {
		got  *Report
		want string
	}{
		"only an internal topic":          {isWhole(zooKeeper, minInSync(0), internalDenied), caveat},
		"strict":                          {isWhole(zooKeeper, minInSync(0), internalDenied, strict), "is healthy, because it could not check whether ZooKeeper is up"},
		"strict, but a topic is readable": {isWhole(zooKeeper, userDenied, strict), healthy},
		"strict, but ignored":             {isWhole(zooKeeper, minInSync(0), internalDenied, strict, func(c *cluster) { c.options.IgnoreQuorum = true }), caveat},
		"only a user topic":               {isWhole(zooKeeper, minInSync(0), noTopic, userDenied), caveat},
		"an internal topic is readable":   {isWhole(zooKeeper, userDenied), healthy},
		"a user topic is readable":        {isWhole(zooKeeper, minInSync(0), internalDenied, topic("a", "12", "12", 1)), healthy},
		"there are no topics yet":         {isWhole(zooKeeper, minInSync(0), noTopic), healthy},
		"KRaft":                           {isWhole(minInSync(0), internalDenied), healthy},
	} {
		require.Contains(t, c.got.Message, c.want, name)
	}
}

func leaderRefuses(c *cluster) {
	c.Topics[0].Responses = inspect.Responses{0: partitions.Refuses}
}

// Right after Kafka has created __consumer_offsets, healthy brokers reject requests for a few seconds.
func TestAdviceForALeaderThatRejectsRequestsIsToTryAgainFirst(t *testing.T) {
	alone := isWhole(leaderRefuses).Advice.Text
	require.Regexp(t, `^Try again in a few seconds, .* If this persists, search the server log .* restart the broker\.$`, alone)

	failedDisk := topicWith(1, layout{replicas: "13", isr: "1", offline: "3"})
	withLastingFault := isWhole(failedDisk, leaderRefuses).Advice.Text
	require.Regexp(t, `Repair the disk.* Try again in a few seconds, .* Waiting alone will not be enough\.$`, withLastingFault)

	onlyLastingFault := isWhole(failedDisk).Advice.Text
	require.Regexp(t, `Repair the disk.* Waiting will not help\.$`, onlyLastingFault)
}

func TestOutageMeansThatAPartitionOrTheQuorumIsKnownToFail(t *testing.T) {
	offline := topic("a", "4", "4", 1)
	onFailedDisk := topicWith(1, layout{replicas: "3", isr: "3", offline: "3"})
	hiddenLeader := topicWith(1, layout{hidden: true, replicas: "41", isr: "41", offline: "4"})
	silentFollower := func(c *cluster) {
		c.Evidence.Set(3, silent)
		c.Evidence.Behind = nodes("3")
	}
	answersOthers := func(c *cluster) {
		c.Evidence.Set(3, partitions.Broker{State: partitions.BrokerSilent, Remedy: partitions.TryLonger})
	}
	quorumIsDown := func(c *cluster) {
		c.Quorum = &inspect.Quorum{NotSeen: wasReset, Silent: true}
		c.Evidence.Frozen = true
	}
	ignoreQuorum := func(c *cluster) { c.options.IgnoreQuorum = true }
	quorumIsUnread := func(c *cluster) { c.Quorum = &inspect.Quorum{NotSeen: wasReset} }
	broker1IsNotChecked := func(c *cluster) { c.Evidence.Set(1, partitions.Broker{State: partitions.BrokerNotChecked}) }
	allAreSilent := func(c *cluster) {
		for _, node := range c.Brokers {
			c.Evidence.Set(node, silent)
		}
	}

	for name, c := range map[string]struct {
		got  *Report
		want bool
	}{
		"no leader":                      {isWhole(offline), true},
		"no leader on this listener":     {isWhole(hiddenLeader), true},
		"a silent leader":                {isWhole(broker3IsSilent), true},
		"a dead follower is in the ISR":  {isWhole(noTopic, topic("a", "13", "13", 1), silentFollower), true},
		"too few in-sync replicas":       {isWhole(topic("a", "123", "1", 2)), true},
		"a coordinator rejects requests": {isWhole(leaderRefuses), true},
		"the quorum is down":             {isWhole(quorumIsDown), true},
		"only the quorum responds":       {isWhole(allAreSilent), true},
		"a silent leader, quorum unread": {isWhole(broker3IsSilent, quorumIsUnread), true},
		"no leader, and then no contact": {isWhole(offline, allAreSilent, quorumIsUnread), true},

		"only under-replicated":           {isWhole(topic("a", "124", "12", 2)), false},
		"a silent follower may be alive":  {isWhole(noTopic, topic("a", "13", "13", 1), broker3IsSilent), false},
		"coordsvc has lost all contact":   {isWhole(allAreSilent, quorumIsUnread), false},
		"no contact, and one not checked": {isWhole(allAreSilent, broker1IsNotChecked, quorumIsUnread), false},
		"a follower missed one request":   {isWhole(noTopic, topic("a", "13", "13", 1), silentFollower, answersOthers), false},
		"it may be another cluster":       {isWhole(offline, twoClusters), false},
		"the broker is ignored":           {isWhole(noTopic, onFailedDisk, broker3IsSilent, ignoreBroker3), false},
		"the quorum is ignored":           {judge(nodes("9"), quorumIsDown, ignoreQuorum), false},
	} {
		require.Equal(t, c.want, c.got.IsOutage(), "%s: %s", name, c.got.Message)
	}
}

func TestIsWholeDoesNotTakeControllersForStoppedBrokersIfItCannotReadTheQuorum(t *testing.T) {
	named := func(ids string, hosts []string, changes ...change) *Report {
		return newJudge(changes...).Whole(nodes(ids), hosts)
	}
	denied, host := quorumNotSeenBy(noACL), []string{`"controller-9"`}

	checkDecisions(t, map[string]decisionCase{
		"the request failed":    {named("123789", nil, quorumNotSeenBy(wasReset)), Unknown, "NODE_NOT_IDENTIFIED QUORUM_SILENT", true},
		"an ACL is missing":     {named("123789", nil, denied, strict), Unknown, "NODE_NOT_IDENTIFIED QUORUM_NOT_SEEN", false},
		"the quorum is ignored": {named("123789", nil, denied, withIgnoreQuorum), Unknown, "NODE_NOT_IDENTIFIED", true},
		"a controller's host":   {named("", host, denied), Unknown, "NODE_NOT_IDENTIFIED", true},
		"only running brokers":  {named("123", nil, denied), Safe, "", false},
		"the quorum is known":   {named("1236", host, voters("789", "")), Wait, "BROKER_DOWN", true},
	})

	require.Equal(t, "coordsvc cannot tell whether the cluster is healthy, because it could not check node 8 and node 9.", named("189", nil, denied).Summary().Headline)
	require.Equal(t, "The cluster is not healthy, because broker 4 is down.", named("1489", nil, denied, topic("a", "124", "12", 1)).Summary().Headline)
}
