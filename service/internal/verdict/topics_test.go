package verdict

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/partitions"
)

// nodes reads "231" as the brokers 2, 3 and 1.
func nodes(digits string) (list []int32) {
	for _, digit := range digits {
		list = append(list, digit-'0')
	}
	return list
}

// topic adds a topic with one partition. Its first in-sync replica leads, if it runs.
func topic(name, replicas, inSync string, minInSync int32) change {
	return func(c *cluster) {
		p := kafkawire.MetadataPartition{Leader: nodes(inSync)[0], Replicas: nodes(replicas), ISR: nodes(inSync)}
		if p.Leader > 3 {
			p.Leader, p.OfflineReplicas = kafkawire.NoNode, p.ISR
		}
		t := inspect.NewUserTopic(&kafkawire.MetadataTopic{Name: name, Partitions: []kafkawire.MetadataPartition{p}}, &partitions.Reader{Release: release})
		if t.MinInSync = minInSync; minInSync == 0 {
			t.NotSeen = &inspect.Cause{Text: "grant more", MissingACL: inspect.ACL{Operation: "DESCRIBE_CONFIGS"}}
		}
		c.UserTopics = append(c.UserTopics, t)
	}
}

func moving(name, adding, removing string) change {
	return func(c *cluster) {
		c.Moves.ByTopic = map[string]map[int32]kafkawire.Reassignment{name: {0: {Adding: nodes(adding), Removing: nodes(removing)}}}
	}
}

func ignoreTopics(patterns ...string) change {
	return func(c *cluster) { c.options.IgnoreTopics = patterns }
}

func visibility(v inspect.Visibility) change {
	return func(c *cluster) { c.Visibility = map[int32]inspect.Visibility{2: v} }
}

func voters(all, lagging string) change {
	return func(c *cluster) { c.Quorum = &inspect.Quorum{Leader: 1, Voters: nodes(all), Lagging: nodes(lagging)} }
}

const askAgain = "The connection was reset. Try again. If this persists, check the broker and any proxy in front of it."

func quorumNotSeenBy(cause inspect.Cause) change {
	return func(c *cluster) { c.Quorum = &inspect.Quorum{NotSeen: cause} }
}

func strict(c *cluster)     { c.options.Strict = true }
func unclean(c *cluster)    { c.UserTopics[0].Unclean = true }
func ignoreFour(c *cluster) { c.options.IgnoreBrokers = []int32{4} }

const (
	safe     = "It is safe to stop broker 2: 1,000 groups will move to another coordinator."
	notSafe  = "It is not safe to stop broker 2: "
	asFarAs  = "It is safe to stop broker 2 as far as coordsvc can tell: coordsvc could not check "
	excepted = "It is safe to stop broker 2, but this check ignored "
)

var (
	wasReset = inspect.Cause{Text: "the connection was reset", Failed: true}
	noACL    = inspect.Cause{Text: "grant coordsvc DESCRIBE on CLUSTER", MissingACL: inspect.ACL{Operation: "DESCRIBE"}}
)

func TestRulesForTopics(t *testing.T) {
	const (
		accept     = ", or add --ignore-topic a to accept the risk."
		waitForOne = "Wait until replicas on broker 1 are back in sync."
		writesFail = notSafe + `1 partition of topic "a" would have too few in-sync replicas for writes.`
		offline    = notSafe + `1 partition of topic "a" would go offline.`
	)
	checkRulings(t, map[string]ruling{
		"all in sync":              {judge(two, topic("a", "231", "231", 2)), Safe, "", false, safe, ""},
		"another broker lags":      {judge(two, topic("a", "231", "23", 2)), NotSafe, "WRITES_FAIL", true, writesFail, waitForOne},
		"the broker only follows":  {judge(two, topic("a", "321", "32", 2)), NotSafe, "WRITES_FAIL", true, writesFail, waitForOne},
		"only the broker lags":     {judge(two, topic("a", "231", "31", 2)), Safe, "", false, safe, ""},
		"a topic on other brokers": {judge(two, topic("a", "13", "1", 2)), Safe, "", false, safe, ""},
		"lag above the minimum": {judge(two, topic("a", "231", "23", 1)), Wait, "REPLICAS_LAGGING", true,
			`Do not stop broker 2 yet: replicas on broker 1 are not in sync in 1 partition of topic "a".`, waitForOne},
		"already below the minimum": {judge(two, topic("a", "321", "3", 2)), Wait, "ALREADY_FAILING", true,
			`Do not stop broker 2 yet: 1 partition of topic "a" already has no leader or too few in-sync replicas.`,
			"Wait until replicas on brokers 1 and 2 are back in sync. Brokers 1 and 2 lag only in partitions that broker 3 leads. " +
				"If they don't catch up, check that they can connect to broker 3."},
		"one replica": {judge(two, topic("a", "2", "2", 2)), NotSafe, "TOPICS_OFFLINE", false, offline, `Raise the replication factor of topic "a"` + accept},
		"as many replicas as needed": {judge(two, topic("a", "12", "12", 2)), NotSafe, "WRITES_FAIL", false, writesFail,
			`Set a replication factor higher than min.insync.replicas for topic "a"` + accept},
		"unclean election": {judge(two, topic("a", "21", "2", 1), unclean), NotSafe, "RECORDS_LOST", true,
			notSafe + `1 partition of topic "a" would lose acknowledged records in an unclean leader election.`, waitForOne},
		"the only replica moves away": {judge(two, topic("a", "12", "2", 2), moving("a", "1", "2")), NotSafe, "TOPICS_OFFLINE", true, offline, waitForOne},
		"a replica is added":          {judge(two, topic("a", "123", "12", 1), moving("a", "3", "")), Safe, "", false, safe, ""},
		"ZooKeeper still lists a dead broker": {judge(two, topic("a", "234", "234", 2), func(c *cluster) { c.Quorum = &inspect.Quorum{ZooKeeper: true} }),
			NotSafe, "WRITES_FAIL", true, writesFail, "Start broker 4. Wait until replicas on broker 4 are back in sync."},
		"a silent broker has only topics of users": {judge(two, noTopic, noQuorum, topic("a", "23", "23", 1), threeIsSilent), Unknown, "BROKER_SILENT", true,
			"Do not stop broker 2 yet, because there is no response from broker 3, which Kafka still lists.",
			"Check broker 3: start it if it has stopped, or restart it if it is hung."},

		"an ignored topic": {judge(two, topic("ab", "2", "2", 1), topic("b", "231", "231", 2), ignoreTopics("a?")), Safe, "", false, excepted + `topic "ab".`, ""},
		"a star keeps the groups": {judge(two, inSync(1, 2, 3), ignoreTopics("*", "*offsets")), NotSafe, "COMMITS_FAIL", true,
			notSafe + "1,000 groups would be unable to commit.", waitForOne},
		"an ignored internal topic": {judge(two, replicas(1, 2), ignoreTopics("__*")), Safe, "", false, excepted + "topic __consumer_offsets.", ""},
		"an ignored broker":         {judge(two, topic("a", "234", "23", 1), ignoreFour), Safe, "", false, excepted + "broker 4.", ""},
		"it had the last replica":   {judge(two, topic("a", "42", "4", 1), ignoreFour), Safe, "", false, excepted + "broker 4.", ""},
		"it does not make writes work": {judge(two, topic("a", "234", "23", 2), ignoreFour), NotSafe, "WRITES_FAIL", false, writesFail,
			`Move the replicas of topic "a" away from the ignored brokers` + accept},
	})
}

// Tiered storage keeps its metadata in a topic that Kafka does not mark as internal.
func TestOnlyUnderscoresIgnoreKafkasOwnTopics(t *testing.T) {
	const (
		name    = "__remote_log_metadata"
		offline = notSafe + `1 partition of topic "` + name + `" would go offline.`
		advice  = `Raise the replication factor of topic "` + name + `", or add --ignore-topic ` + name + " to accept the risk."
		ignored = `topic "` + name + `".`
		grant   = "Grant coordsvc DESCRIBE on TOPIC *, and check that no DENY ACL overrides it. To proceed anyway, drop --strict. " +
			"If you know which topics coordsvc isn't authorized to describe, you can keep --strict and list them in --ignore-topic."
	)
	atRisk := topic(name, "2", "2", 1)
	hidden := visibility(inspect.Visibility{Hidden: []string{name, "x"}})
	star := ignoreTopics("*")
	starAndName := ignoreTopics("*", name)
	policy := func(c *cluster) { c.options.MaySee = func(string) bool { return false } }
	noList := func(c *cluster) { c.TopicsNotSeen = wasReset }
	checkRulings(t, map[string]ruling{
		"a star":          {judge(two, atRisk, star), NotSafe, "TOPICS_OFFLINE", false, offline, advice},
		"other patterns":  {judge(two, atRisk, ignoreTopics("*metadata", "_*", "?_remote*")), NotSafe, "TOPICS_OFFLINE", false, offline, advice},
		"two underscores": {judge(two, atRisk, ignoreTopics("__r*")), Safe, "", false, excepted + ignored, ""},
		"the advice":      {judge(two, atRisk, starAndName), Safe, "", false, excepted + "all user topics and " + ignored, ""},

		"a user's topic and a star":    {judge(two, topic("__mine", "2", "2", 1), star), Safe, "", false, excepted + "all user topics.", ""},
		"a user's topic and a pattern": {judge(two, topic("__mine", "2", "2", 1), ignoreTopics("*mine")), Safe, "", false, excepted + `topic "__mine".`, ""},

		"a policy":                {judge(two, atRisk, star, policy), NotSafe, "TOPICS_OFFLINE", false, offline, advice},
		"a policy and the advice": {judge(two, atRisk, starAndName, policy), Safe, "", false, excepted + "all user topics and " + ignored, ""},

		"hidden by ACLs": {judge(two, hidden, star, strict), Unknown, "TOPICS_NOT_SEEN", false, unknown + "it could not check topic " + name + ".", grant},
		"hidden, but ignored": {judge(two, hidden, ignoreTopics("*", "__r*"), strict), Safe, "", false,
			excepted + `all user topics and topics "` + name + `" and 1 more.`, ""},
		"ACLs may hide any topic": {judge(two, visibility(inspect.Visibility{Unlisted: noACL}), star, strict), Safe, "", false, excepted + "all user topics.", ""},
		"hidden configs": {judge(two, topic(name, "12", "12", 0), star), Safe, "", false,
			asFarAs + `min.insync.replicas of topic "` + name + `" (grant more), and this check ignored all user topics.`, ""},

		"no list of topics": {judge(two, noList, star), Safe, "", false,
			asFarAs + "whether topic " + name + " exists (the connection was reset), and this check ignored all user topics.", ""},
		"no list, strict": {judge(two, noList, star, strict), Unknown, "TOPICS_NOT_SEEN", true,
			unknown + "it could not check whether topic " + name + " exists.", askAgain},
		"no list, but ignored": {judge(two, noList, starAndName, strict), Safe, "", false, excepted + "all user topics.", ""},
	})
}

func TestRulesForHiddenFacts(t *testing.T) {
	const accept = " To proceed anyway, drop --strict. If you know which topics coordsvc isn't authorized to describe, you can keep --strict and list them in --ignore-topic."
	hidden := visibility(inspect.Visibility{Hidden: []string{"x", "y"}})
	checkRulings(t, map[string]ruling{
		"hidden topics and quorum": {judge(two, hidden, quorumNotSeenBy(noACL)), Safe, "", false,
			asFarAs + "2 topics hidden by ACLs (grant coordsvc DESCRIBE on TOPIC *) and the controller quorum (grant coordsvc DESCRIBE on CLUSTER).", ""},
		"the same, strict": {judge(two, hidden, quorumNotSeenBy(noACL), strict), Unknown, "TOPICS_NOT_SEEN QUORUM_NOT_SEEN", false,
			unknown + "it could not check 2 topics hidden by ACLs, and it could not check the controller quorum.",
			"Grant coordsvc DESCRIBE on TOPIC *, and check that no DENY ACL overrides it." + accept +
				" Grant coordsvc DESCRIBE on CLUSTER, or add --ignore-quorum to accept the risk."},
		"a bad verdict names the limit, too": {judge(two, hidden, oneLoads), Wait, "LOADING", true,
			"Do not stop broker 2 yet: broker 1 is still loading group or transaction state, and coordsvc could not check 2 topics hidden by ACLs (grant coordsvc DESCRIBE on TOPIC *).",
			"Wait until broker 1 has finished loading."},
		"a pattern does not probe hidden names": {judge(two, hidden, ignoreTopics("x", "y*")), Safe, "", false,
			asFarAs + "1 topic hidden by ACLs (grant coordsvc DESCRIBE on TOPIC *), and this check ignored 1 topic.", ""},
		"a star accepts them": {judge(two, hidden, strict, ignoreTopics("*")), Safe, "", false, excepted + "all user topics.", ""},
		"only a DENY can hide a topic": {judge(two, visibility(inspect.Visibility{Unlisted: noACL, Likely: true}), strict), Safe, "", false,
			asFarAs + "topics that a DENY ACL may hide (grant coordsvc DESCRIBE on CLUSTER).", ""},
		"a hidden minimum": {judge(two, topic("a", "12", "12", 0)), Safe, "", false, asFarAs + `min.insync.replicas of topic "a" (grant more).`, ""},
		"a hidden minimum, strict": {judge(two, topic("a", "12", "12", 0), strict), Unknown, "TOPICS_NOT_SEEN", false,
			unknown + `it could not check min.insync.replicas of topic "a".`, "Grant more." + accept},
		"the default of a broker": {judge(two, func(c *cluster) { c.DefaultsNotSeen = wasReset }), Unknown, "TOPICS_NOT_SEEN", true,
			unknown + "it could not check the default min.insync.replicas of every broker.",
			askAgain},
		"an overdue request": {judge(two, func(c *cluster) { c.TopicsNotSeen = inspect.Cause{Text: "it is overdue", Failed: true, Overdue: true} }),
			Unknown, "TOPICS_NOT_SEEN", true, unknown + "it could not check the user topics.",
			"It is overdue. If this persists, check the broker's log and its disks, and any proxy in front of it."},
		"no list of topics": {judge(two, func(c *cluster) { c.TopicsNotSeen = wasReset }), Unknown, "TOPICS_NOT_SEEN", true,
			unknown + "it could not check the user topics.",
			askAgain},
	})
}

func TestRulesForTheQuorum(t *testing.T) {
	const accept = ", or add --ignore-quorum to accept the risk."
	const tooFew = notSafe + "only 1 of 3 voters would be left, and the controller quorum needs 2."
	checkRulings(t, map[string]ruling{
		"a voter lags":      {judge(two, voters("129", "9")), NotSafe, "NO_MAJORITY", true, tooFew, "Wait until controller 9 is up and has caught up."},
		"the broker lags":   {judge(two, voters("129", "2")), Safe, "", false, safe, ""},
		"it has no vote":    {judge(two, voters("189", "9")), Safe, "", false, safe, ""},
		"already lost":      {judge(two, voters("189", "89")), NotSafe, "NO_MAJORITY", true, tooFew, "Wait until controllers 8 and 9 are up and have caught up."},
		"an ignored voter":  {judge(two, voters("124", "4"), ignoreFour), NotSafe, "NO_MAJORITY", false, tooFew, "Replace the ignored voters" + accept},
		"an ignored quorum": {judge(two, voters("12", ""), func(c *cluster) { c.options.IgnoreQuorum = true }), Safe, "", false, excepted + "the controller quorum.", ""},
		"no request":        {judge(two, quorumNotSeenBy(inspect.Cause{Text: "no API"})), Safe, "", false, asFarAs + "the controller quorum (no API).", ""},
		"no request, strict": {judge(two, quorumNotSeenBy(inspect.Cause{Text: "no API"}), strict), Unknown, "QUORUM_NOT_SEEN", false,
			unknown + "it could not check the controller quorum.", "Check the controllers manually, and then rerun with --ignore-quorum."},
		"two voters": {judge(two, voters("12", "")), NotSafe, "NO_MAJORITY", false,
			notSafe + "only 1 of 2 voters would be left, and the controller quorum needs 2.", "Run at least three controllers" + accept},
		"a controller needs no topics": {judge(nodes("9"), voters("189", ""), notSeen(inspect.GapPartitions)), Safe, "", false,
			"It is safe to stop controller 9: the controller quorum will keep its majority.", ""},
		"two controllers": {judge(nodes("89"), voters("189", "")), NotSafe, "NO_MAJORITY", false,
			"It is not safe to stop controllers 8 and 9 together: only 1 of 3 voters would be left, and the controller quorum needs 2.", "Stop fewer controllers at the same time."},
		"silent": {judge(two, quorumNotSeenBy(wasReset), func(c *cluster) {
			c.Quorum.Silent = true
			c.view.Evidence = &partitions.Evidence{Frozen: true}
		}), Unknown, "QUORUM_SILENT", true,
			"Do not stop broker 2 yet, because the controller quorum is not responding, so Kafka may be unable to elect leaders.",
			"Check that a majority of the controllers are running."},
		"a request has failed": {judge(two, quorumNotSeenBy(wasReset)), Unknown, "QUORUM_SILENT", true,
			unknown + "it could not check the controller quorum.", "Try again. If this persists, check the broker and any proxy in front of it."},
		"a release without times": {judge(two, voters("129", ""), func(c *cluster) { c.Quorum.ByOffsets = true }), Safe, "", false,
			asFarAs + "whether controller 9 is running (this Kafka version doesn't report when a voter last caught up).", ""},
	})
}

// Pasted flags would also accept the damage that a smaller stop avoids.
func TestNoFlagsWhileTooManyStop(t *testing.T) {
	const fewer = "Stop fewer brokers at the same time."
	roomy := []change{noTopic, voters("189", ""), func(c *cluster) { c.view.Brokers = nodes("1235") }}
	for name, c := range map[string]struct {
		changes []change
		want    string
	}{
		"one topic has one replica": {[]change{topic("a", "2", "2", 1), topic("b", "23", "23", 1)}, fewer},
		"it has another effect":     {[]change{topic("a", "2", "2", 1), topic("b", "123", "123", 2)}, `Raise the replication factor of topic "a". ` + fewer},
		"a broker is ignored":       {[]change{topic("a", "1234", "123", 2), ignoreFour}, fewer},
		"a voter is ignored":        {[]change{voters("123459", "4"), ignoreFour}, fewer},
	} {
		require.Equal(t, c.want+" Waiting will not help.", judge(nodes("23"), slices.Concat(roomy, c.changes)...).Advice, name)
	}
}

func TestRuleForChangedPartitions(t *testing.T) {
	const changed = "the number of partitions of __consumer_offsets has probably changed, so restarting a broker would make consumer groups lose their offsets."
	const fact = "whether the number of partitions of __consumer_offsets has changed"
	const advice = "To repair the topic, first stop the consumers and save the offsets of all groups. Then delete the groups, " +
		"so that their stale offsets can't be reloaded. Finally, restart all brokers and restore the offsets. " +
		partitions.ResizeManual + " " + partitions.ResizeDoubt + " In that case, or when you are ready to restart, add --ignore-partition-count."
	resize := func(r inspect.Resize) change {
		return func(c *cluster) {
			r.Topic = &c.view.Topics[0]
			c.Resizes = []inspect.Resize{r}
		}
	}
	grown := resize(inspect.Resize{Changed: true})
	checkRulings(t, map[string]ruling{
		"stop":             {judge(two, grown), NotSafe, "PARTITIONS_CHANGED", false, notSafe + changed, advice},
		"an ignored topic": {judge(two, grown, ignoreTopics("__*")), NotSafe, "PARTITIONS_CHANGED", false, notSafe + changed, advice},
		"whole":            {newJudge(grown).Whole(nil, nil), Wait, "PARTITIONS_CHANGED", false, "The cluster is not healthy: " + changed, advice},
		"accepted": {judge(two, grown, func(c *cluster) { c.options.IgnorePartitionCount = true }), Safe, "", false,
			excepted + "the internal topics' partition count.", ""},
		"denied, strict":   {judge(two, resize(inspect.Resize{NotSeen: noACL}), strict), Safe, "", false, asFarAs + fact + " (" + noACL.Text + ").", ""},
		"only for brokers": {judge(two, resize(inspect.Resize{NotSeen: inspect.Cause{Text: "no ACL helps"}})), Safe, "", false, safe, ""},
		"no response": {judge(two, resize(inspect.Resize{NotSeen: wasReset})), Unknown, "TOPICS_NOT_SEEN", true, unknown + "it could not check " + fact + ".",
			askAgain},
	})
}

func TestWhole(t *testing.T) {
	const notWhole = "The cluster is not healthy: "
	whole := func(changes ...change) *Report { return newJudge(changes...).Whole(nil, nil) }
	checkRulings(t, map[string]ruling{
		"too few replicas are no damage": {whole(topic("a", "2", "2", 2), func(c *cluster) { c.options.Cluster = "prod" }), Safe, "", false,
			"Cluster prod is healthy: all 3 brokers are up, and all replicas are in sync.", ""},
		"under-replicated": {whole(topic("a", "231", "31", 1)), Wait, "REPLICAS_LAGGING", true,
			notWhole + `replicas on broker 2 are not in sync in 1 partition of topic "a".`, "Wait until replicas on broker 2 are back in sync."},
		"a broker is down": {whole(topic("a", "4", "4", 1)), Wait, "BROKER_DOWN ALREADY_FAILING", true,
			notWhole + `broker 4 is not running, and 1 partition of topic "a" already has no leader or too few in-sync replicas.`,
			"Start broker 4. Wait until every broker is up. Wait until every partition has a leader, and reassignments have finished." +
				" You can add --ignore-broker 4 to proceed without broker 4. Any affected partitions will then stay offline or under-replicated."},
		"it will not return": {whole(topic("a", "4", "4", 1), ignoreFour), Safe, "", false, "The cluster is healthy, but this check ignored broker 4.", ""},
		"a named broker has no replica": {newJudge().Whole(nodes("14"), nil), Wait, "BROKER_DOWN", true,
			notWhole + "broker 4 is not running.", "Wait until every broker is up. Or check the id, because coordsvc sees no replicas on broker 4."},
		"a voter lags": {newJudge(voters("189", "9")).Whole(nodes("8"), nil), Wait, "VOTERS_LAGGING", true,
			notWhole + "controller 9 is down or lagging behind the quorum leader.", "Wait until controller 9 is up and has caught up."},
		"a broker has just died": {whole(threeIsSilent), Unknown, "BROKER_SILENT", true,
			"The cluster is not healthy, because there is no response from broker 3, which Kafka still lists.",
			"Check broker 3: start it if it has stopped, or restart it if it is hung."},
	})
}

func TestWorstTopicsComeFirst(t *testing.T) {
	var changes []change
	for n := range 30 {
		changes = append(changes, topic(fmt.Sprint("lag-", n), "231", "23", 1))
	}
	topics := judge(two, append(changes, topic("z", "2", "2", 1), topic("zz", "231", "231", 1))...).Topics
	require.Equal(t, []int{32, 31, 1, 20}, []int{topics.Checked, topics.Affected, topics.AtRisk, len(topics.Worst)})
	require.Equal(t, []string{"z", "lag-0"}, []string{topics.Worst[0].Name, topics.Worst[1].Name})
	lagging, _ := topics.Total(Lagging)
	require.Equal(t, 30, lagging)
}

func TestAdviceIgnoresExactlyTheTopic(t *testing.T) {
	for name, want := range map[string]string{
		"a.b_c-1": " a.b_c-1", "-a": "=-a",
		"*": " PATTERN", "a?": " PATTERN", "a,b": " PATTERN", "a b": " PATTERN", "a;id": " PATTERN", "$(id)": " PATTERN", "a\u202e": " PATTERN",
	} {
		require.Contains(t, judge(two, topic(name, "2", "2", 1)).Advice, " --ignore-topic"+want+" to accept")
	}
}

// A guess at a name that the caller may not see must not change the answer.
func TestPatternsDoNotRevealNames(t *testing.T) {
	ask := func(pattern string) *Report {
		return judge(two, topic("secret", "2", "2", 1), ignoreTopics(pattern), func(c *cluster) {
			c.options.MaySee = func(topic string) bool { return strings.HasPrefix(topic, "public") }
		})
	}
	for _, pattern := range []string{"secret", "s*", "other"} {
		r := ask(pattern)
		require.Equal(t, notSafe+"1 partition of 1 topic would go offline.", r.Message)
		require.Contains(t, r.Advice, "--ignore-topic PATTERN")
		require.Empty(t, r.Topics.Worst)
		require.Equal(t, []string{"The pattern " + pattern + " matches no topic whose name coordsvc's policy lets you see."}, r.Warnings)
	}
	require.Equal(t, Safe, ask("*").Verdict)
	require.Empty(t, ask("*").Ignored.Topics.Names)
}

func TestWarnings(t *testing.T) {
	r := judge(nodes("1"), voters("189", ""), func(c *cluster) { c.options.ByRack, c.options.IgnoreBrokers = true, nodes("37") })
	require.Equal(t, []string{
		"Broker 1 is the active controller. Restart it last, so that the controller fails over only once.",
		"Kafka doesn't report racks for controllers. If controller 8 or 9 is in the rack that you want to stop, add that controller's id to the command and run it again.",
		"Broker 3 is running, but --ignore-broker excludes it from the check.",
		"The ignored broker 7 has no replica that coordsvc can see.",
	}, r.Warnings)
}
