package test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

var allRepairs = flag.String("all-repairs", "", "run every repair on these Kafka versions, instead of the first repair on the newest")

const (
	// Broker lostBrokerID leads the partitions that go offline. If such a partition has a second replica, that replica is
	// on broker staleBrokerID, and is out of sync.
	lostBrokerID  = 3
	staleBrokerID = 2
	// firstDisk and secondDisk are a broker's log directories. Only the test that replaces a disk uses secondDisk.
	firstDisk    = "data"
	secondDisk   = "data2"
	offsetsTopic = "__consumer_offsets"
)

// TestKafkaRepairs damages a cluster, and follows the steps of docs/repairs.md while producers and consumers are running.
// Afterward, each consumer must have read every record that is in its topic. By default, the test only replaces a broker,
// on the newest Kafka version. Run all repairs with make test-repairs.
//
// Some repairs export the offsets of streams groups with that page's shell function streams_offsets, which works around
// three limits of Kafka's tools:
//   - kafka-streams-groups.sh omits repartition topics, so the function uses kafka-consumer-groups.sh.
//   - The flag --all-groups omits streams groups, so the function passes each group by name.
//   - An export includes group names only if it covers several groups. The function adds a made-up group, so that there
//     are always at least two.
func TestKafkaRepairs(t *testing.T) {
	testenv.RequireFullRun(t)
	t.Parallel()
	repairs := []struct {
		name string
		run  func(t *testing.T, version, sh string) *incident
	}{
		{"replace a broker", replaceBroker},
		{"replace a disk", replaceDisk},
		{"retire a broker", retireBroker},
		{"add replicas", addReplicas},
		{"move coordinators", moveCoordinators},
		{"save and restore offsets", saveAndRestoreOffsets},
	}

	versions := strings.Split(*allRepairs, ",")
	if *allRepairs == "" {
		versions = kafkatest.Releases[len(kafkatest.Releases)-1:]
		repairs = repairs[:1]
	}

	for _, version := range versions {
		for _, repair := range repairs {
			t.Run(version+"/"+repair.name, func(t *testing.T) {
				t.Parallel()
				kafkatest.RequireReal(t, version)
				inZshAnd(t, "sh", func(t *testing.T, sh string) {
					repair.run(t, version, sh).requireNothingSkipped()
				})
			})
		}
	}
}

// replaceBroker follows the documented repair for a permanently lost broker, but deliberately leaves the producers
// running. The repair must work even if an operator forgets to stop them.
func replaceBroker(t *testing.T, version, sh string) *incident {
	in := newIncident(t, sh, kafkatest.Options{Version: version})
	in.takePartitionsOffline(in.loseBroker)
	in.forgetsProducers = true
	in.followToEnd("replace-a-permanently-lost-broker")
	require.True(t, in.replicasInSync())
	return in
}

func replaceDisk(t *testing.T, version, sh string) *incident {
	twoDisks := func(b *kafkatest.Broker, properties map[string]string) {
		properties["log.dirs"] += "," + filepath.Join(filepath.Dir(b.Log()), secondDisk)
		// Write checkpoints often, because the broker notices the failed disk when it writes one.
		properties["replica.high.watermark.checkpoint.interval.ms"] = "500"
	}
	in := newIncident(t, sh, kafkatest.Options{Version: version, Edit: twoDisks})
	in.moveToSecondDisk("orders", "scratch", offsetsTopic)
	in.takePartitionsOffline(in.failSecondDisk)
	in.follow("if-the-disk-is-dead")
	require.True(t, in.replicasInSync())
	return in
}

func retireBroker(t *testing.T, version, sh string) *incident {
	in := newIncident(t, sh, kafkatest.Options{Version: version, Controllers: 1})
	in.takePartitionsOffline(in.loseBroker)
	in.term.set("OTHERS", "1,2")
	in.follow("retire-a-permanently-lost-broker")
	for _, topic := range in.topics() {
		for _, p := range topic.Partitions {
			require.NotContains(t, p.Replicas, int32(lostBrokerID), *topic.Topic)
		}
	}
	require.ElementsMatch(t, []int32{1, 2}, in.partition("orders").ISR)
	return in
}

func addReplicas(t *testing.T, version, sh string) *incident {
	in := newIncident(t, sh, kafkatest.Options{Version: version, Properties: map[string]string{"offsets.topic.replication.factor": "1"}})
	require.Len(t, in.partition(offsetsTopic).Replicas, 1)
	in.follow("add-replicas-to-an-internal-topic")
	for _, topic := range in.topics() {
		if *topic.Topic == offsetsTopic {
			for _, p := range topic.Partitions {
				require.ElementsMatch(t, []int32{1, 2, 3}, p.ISR)
			}
		}
	}
	return in
}

func moveCoordinators(t *testing.T, version, sh string) *incident {
	in := newIncident(t, sh, kafkatest.Options{Version: version})
	for n := range 9 {
		request := kmsg.NewPtrInitProducerIDRequest()
		request.TransactionalID = new(fmt.Sprint("tx-", n))
		request.TransactionTimeoutMillis = 60_000
		in.eventually("a producer id", func() bool {
			resp, err := request.RequestWith(t.Context(), in.kafka)
			return err == nil && resp.ErrorCode == 0
		})
	}
	busy := in.partition(offsetsTopic).Leader
	awaitTotals := func(totals string) {
		row := regexp.MustCompile(fmt.Sprintf(`(?m)^%d +%s$`, busy, totals))
		in.term.runUntil(in.operator, "coordsvc partitions", row.MatchString)
		first := in.consumers[2] // its group is in the partition that moves
		position := first.position.Load()
		in.eventually("another commit", func() bool { return first.position.Load() > position })
	}

	in.term.set("BUSY", strconv.Itoa(int(busy)))
	in.term.write("undo.json", "") // an empty file must not count as the saved order
	in.follow("move-all-coordinators-off-a-broker")
	in.follow("move-all-coordinators-off-a-broker") // a repetition must keep undo.json
	awaitTotals(`0 +0 +0 +0`)
	require.NotEqual(t, busy, in.partition(offsetsTopic).Leader)

	// Restoring the order moves no leader, so it leaves the cluster as a restart does.
	in.term.run(`kafka-reassign-partitions.sh --bootstrap-server "$BROKER" --reassignment-json-file undo.json --execute`)
	in.follow("rebalance-the-coordinators")
	awaitTotals(`2 +[1-9]\d* +\S+ +[1-9]\d*`)
	require.Equal(t, busy, in.partition(offsetsTopic).Leader)
	return in
}

func saveAndRestoreOffsets(t *testing.T, version, sh string) *incident {
	in := newIncident(t, sh, kafkatest.Options{Version: version})
	in.reassign("scratch", 3, 1) // the rolling restart needs a second replica
	in.growTopic(offsetsTopic, 7)
	in.follow("partitions-were-added-to-an-internal-topic")
	return in
}

// An incident is the fixture of a repair test. It holds a three-broker cluster that the test damages, the cluster's
// clients, and the terminal in which the operator runs the repair.
type incident struct {
	operator

	term      *terminal
	kraft     bool
	producers map[string]*producer // by topic
	consumers []*consumer
	// lateGroup is a group that starts only after broker staleBrokerID has stopped. Its offsets go to the first partition
	// of __consumer_offsets.
	lateGroup string
	// furthest maps each topic to the highest offset that its consumers had stored when the test took the
	// partitions offline.
	furthest map[string]int64
	// survivors are the records that "orders" held just before the test stopped broker 2 ([staleBrokerID]).
	// The repair must keep them.
	survivors []string

	// stopped describes the test's streams group and share group, which have no members. It is nil if the Kafka version
	// doesn't support streams groups.
	stopped *stoppedGroups
	// forgetsProducers makes the test leave the producers of the offline topics running, although docs/repairs.md says to
	// stop them. The repair must work even if an operator makes this mistake. The field also turns on an extra leader
	// election (see [incident.changeLeaderAgain]).
	forgetsProducers bool

	// saveStep and findStep are steps of docs/repairs.md that the test runs again later. saveStep saves the leader epochs,
	// and findStep finds the groups whose offsets are too high.
	saveStep step
	findStep step
}

func newIncident(t *testing.T, sh string, options kafkatest.Options) *incident {
	t.Helper()
	options.Brokers = 3
	options.Partitions = 3
	options.SessionTimeout = 6 * time.Second
	o := newOperator(t, kafkatest.Start(t, options))
	in := &incident{operator: o, term: newTerminal(o, sh), producers: map[string]*producer{}, furthest: map[string]int64{}}
	in.kraft = fileExists(in.lostPath(firstDisk + "/__cluster_metadata-0"))
	in.term.set("LOST", strconv.Itoa(lostBrokerID))
	for topic, replicas := range map[string][]int32{"orders": {lostBrokerID, staleBrokerID}, "scratch": {lostBrokerID}, "payments": {1, 2, 3}} {
		o.placeTopic(topic, replicas)
		in.producers[topic] = &producer{clientLoop: clientLoop{o: o, topic: topic}}
		in.producers[topic].start()
	}
	o.await(func() bool { return o.commitTo(t.Context(), "orders", "first", 0) == nil }) // creates __consumer_offsets

	onFirst, elsewhere := in.groupsByPartition()
	in.consume("orders", elsewhere[0], withoutEpoch)
	in.consume("orders", elsewhere[1], withEpoch)
	in.consume("orders", onFirst[0], withoutEpoch)
	in.consume("orders", "", outsideKafka)
	in.consume("scratch", elsewhere[2], withoutEpoch)
	in.consume("payments", elsewhere[3], withoutEpoch)
	in.consume("orders", elsewhere[4], withoutEpoch).stop() // this group falls behind, and the repair must not move its offset forward
	in.lateGroup = onFirst[1]
	in.addStoppedGroups()
	return in
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// groupsByPartition makes up 20 group ids, and splits them by whether they hash to partition 0 of __consumer_offsets. The
// ids contain "Error", spaces, quotes and a comma, to test how the commands in docs/repairs.md parse tables and CSV.
func (in *incident) groupsByPartition() (onFirst, elsewhere []string) {
	var ids []string
	for n := range 20 {
		ids = append(ids, `ErrorHandler\team `+strconv.Itoa(n)+`, "eu"`)
	}
	for _, r := range in.explainAll(ids...) {
		require.NotNil(in.t, r.GetExplanation().GetPartition(), r)
		if r.GetExplanation().GetPartition().GetPartition() == 0 {
			onFirst = append(onFirst, r.GetKey())
		} else {
			elsewhere = append(elsewhere, r.GetKey())
		}
	}
	return onFirst, elsewhere
}

// consume starts a consumer, and returns once it has stored an offset.
func (in *incident) consume(topic, group string, store offsetStore) *consumer {
	c := &consumer{clientLoop: clientLoop{o: in.operator, topic: topic}, group: group, store: store}
	c.start()
	in.eventually("a first commit", func() bool { return c.position.Load() > 0 })
	in.consumers = append(in.consumers, c)
	return c
}

func (in *incident) eventually(what string, condition func() bool) {
	in.t.Helper()
	var met bool
	in.await(func() bool {
		met = condition()
		return met
	})
	require.True(in.t, met, "timed out waiting for %s", what)
}

// partition returns the first partition of a topic.
func (in *incident) partition(topic string) kmsg.MetadataResponseTopicPartition {
	var topics []kmsg.MetadataResponseTopic
	var i int
	in.eventually("the metadata of "+topic, func() bool { // a broker that has just started may not know the topic yet
		topics = in.topics()
		i = slices.IndexFunc(topics, func(t kmsg.MetadataResponseTopic) bool { return *t.Topic == topic })
		return i >= 0
	})
	first := slices.IndexFunc(topics[i].Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Partition == 0 })
	return topics[i].Partitions[first]
}

// lostPath returns the path of a file in the directory where broker lostBrokerID keeps its files.
func (in *incident) lostPath(name string) string {
	return filepath.Join(filepath.Dir(in.cluster.Broker(lostBrokerID).Log()), name)
}

// awaitRecords waits until each running producer has sent more than n additional records.
func (in *incident) awaitRecords(n int64) {
	for topic, p := range in.producers {
		if p.running() {
			wanted := p.written.Load() + n
			in.eventually("records in "+topic, func() bool { return p.written.Load() > wanted })
		}
	}
}

// takePartitionsOffline leaves three partitions without a leader. For example, "orders" has its leader on broker 3 and a
// follower on broker 2. Broker 2 stops and misses some writes, and then the "damage" function destroys the leader's
// replica. When broker 2 returns, its replica is too outdated to take over.
func (in *incident) takePartitionsOffline(damage func()) {
	in.reassign(offsetsTopic, lostBrokerID, staleBrokerID)
	in.eventually("the reassignment", func() bool { return len(in.partition(offsetsTopic).Replicas) == 2 && in.replicasInSync() })
	in.awaitRecords(50)
	in.survivors = in.logOf("orders")

	require.NoError(in.t, in.cluster.Broker(staleBrokerID).Stop())
	in.consume("payments", in.lateGroup, withoutEpoch) // broker staleBrokerID misses all commits of this group
	truncationOffset := in.endOffset("orders")
	for _, c := range in.consumers {
		if c.running() && c.topic == "orders" {
			in.eventually("commits beyond the stale replica", func() bool { return c.position.Load() > truncationOffset+100 })
		}
	}
	in.advanceStoppedGroups(truncationOffset)

	damage()
	require.NoError(in.t, in.cluster.Broker(staleBrokerID).Restart(in.t.Context()))
	// "scratch" has no replica left. In the other two topics, partition 0 has only an outdated replica.
	for _, topic := range []string{"orders", "scratch", offsetsTopic} {
		in.eventually(topic+" to go offline", func() bool { return in.partition(topic).Leader < 0 })
	}
	for _, c := range in.consumers {
		in.furthest[c.topic] = max(in.furthest[c.topic], c.position.Load())
	}
}

func (in *incident) loseBroker() {
	in.cluster.Broker(lostBrokerID).Kill()
	require.NoError(in.t, os.RemoveAll(in.lostPath(firstDisk)))
}

// failSecondDisk simulates a disk failure on broker lostBrokerID, by replacing its second log directory with
// a regular file.
func (in *incident) failSecondDisk() {
	disk := in.lostPath(secondDisk)
	require.NoError(in.t, os.Rename(disk, disk+".dead"))
	require.NoError(in.t, os.WriteFile(disk, nil, 0o600))
	in.eventually("the disk to fail", func() bool { return in.partition("orders").Leader < 0 })
}

// moveToSecondDisk moves the first partition of each topic to the second log directory of broker lostBrokerID.
func (in *incident) moveToSecondDisk(topics ...string) {
	dir := kmsg.AlterReplicaLogDirsRequestDir{Dir: in.lostPath(secondDisk)}
	for _, topic := range topics {
		dir.Topics = append(dir.Topics, kmsg.AlterReplicaLogDirsRequestDirTopic{Topic: topic, Partitions: []int32{0}})
	}
	request := kmsg.NewPtrAlterReplicaLogDirsRequest()
	request.Dirs = append(request.Dirs, dir)
	resp, err := request.RequestWith(in.t.Context(), in.kafka.Broker(lostBrokerID))
	require.NoError(in.t, err)
	for _, topic := range resp.Topics {
		require.NoError(in.t, kerr.ErrorForCode(topic.Partitions[0].ErrorCode))
		in.eventually("the move of "+topic.Topic, func() bool { return fileExists(filepath.Join(dir.Dir, topic.Topic+"-0")) })
	}
}

// changeLeaderAgain elects another leader for "orders", after an earlier election has truncated its log. The repair
// commands must still find the offset of that truncation. For example, if the log was truncated at offset 100, and the new
// leader's epoch begins at 300, the commands must report 100.
func (in *incident) changeLeaderAgain() {
	in.eventually("the new replicas", in.replicasInSync)
	in.term.run(`kafka-leader-election.sh --bootstrap-server "$BROKER" --election-type preferred --topic orders --partition 0`)

	in.eventually("the new leader", func() bool { return in.partition("orders").Leader == lostBrokerID })
	in.awaitRecords(10)
}

// letProducersOvertake simulates an operator who pauses between two repair steps. After a log is truncated, the consumers'
// offsets point past its end, which reveals the damage. But running producers keep appending records. This function waits
// until the log has grown past those offsets. They then look valid again, which makes the damage harder to see.
func (in *incident) letProducersOvertake() {
	for topic, p := range in.producers {
		if p.running() && in.partition(topic).Leader >= 0 {
			in.eventually("new records in "+topic, func() bool { return in.endOffset(topic) > in.furthest[topic] })
		}
	}
}

func (in *incident) requireNothingSkipped() {
	in.t.Helper()
	in.checkStoppedGroups()
	for _, c := range in.consumers {
		if !c.running() { // newIncident stopped one consumer before the damage
			c.start()
		}
	}
	in.awaitRecords(10)
	logs := map[string][]string{}
	for topic, p := range in.producers {
		require.True(in.t, p.running(), "the repair must start the producer of %s again", topic)
		logs[topic] = in.logOf(topic)
	}
	for _, c := range in.consumers {
		log := logs[c.topic]
		in.await(func() bool { return missing(log[len(log)-1:], &c.seen) == nil })
		assert.Zero(in.t, len(missing(log, &c.seen)), "records of %s that group %q has skipped, out of %d", c.topic, c.group, len(log))
	}
	require.Subset(in.t, logs["orders"], in.survivors, "the repair must keep the records of the stale replica")

	var acknowledged []string
	for value := range in.producers["payments"].acknowledged.Range {
		acknowledged = append(acknowledged, value.(string))
	}
	require.Subset(in.t, in.logOf("payments"), acknowledged, "a topic that was never offline must lose nothing")
}
