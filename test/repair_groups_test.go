package test

import (
	"fmt"
	"regexp"
	"strconv"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// stoppedGroups describes a streams group and a share group, both without members. The test includes them because
// kafka-consumer-groups.sh doesn't list such groups, so the repairs in docs/repairs.md need extra steps for them.
type stoppedGroups struct {
	// These fields hold the ids of the streams group and the share group. Both groups read the topic "orders". The share
	// group's id is empty until [incident.advanceStoppedGroups] creates that group.
	streams, share string
	// After the repair, both groups' offsets in "orders" must be within these bounds.
	lowest, highest int64
}

// firstCommit is the offset that the streams group commits for "payments" and "orders" before the test damages the
// cluster.
const firstCommit = 1

// addStoppedGroups creates a streams group with committed offsets and no members. It does nothing if the brokers don't
// support streams groups.
func (in *incident) addStoppedGroups() {
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(in.t.Context(), in.kafka)
	require.NoError(in.t, err)

	for _, api := range versions.ApiKeys {
		if api.ApiKey == kmsg.StreamsGroupHeartbeat.Int16() {
			in.stopped = &stoppedGroups{streams: in.survivingGroup("wordcount"), lowest: firstCommit, highest: firstCommit}
			in.startAndStopStreams()
			in.commitForStreams("payments", firstCommit)
			in.commitForStreams("orders", firstCommit)
		}
	}
}

// survivingGroup returns a group id that doesn't hash to partition 0 of __consumer_offsets, because the test
// damages that partition.
func (in *incident) survivingGroup(prefix string) string {
	for n := 0; ; n++ {
		id := prefix + strconv.Itoa(n)
		if in.explainAll(id)[0].GetExplanation().GetPartition().GetPartition() != 0 {
			return id
		}
	}
}

// startAndStopStreams simulates a Kafka Streams application that starts and stops: a member joins the streams group and
// then leaves it.
func (in *incident) startAndStopStreams() {
	leave := kmsg.NewStreamsGroupHeartbeatRequest()
	leave.Group = in.stopped.streams
	leave.MemberID = "member-1"
	leave.MemberEpoch = -1

	join := leave
	join.MemberEpoch = 0
	join.RebalanceTimeoutMillis = 60_000
	join.ProcessID = new("process-1")
	join.ActiveTasks = []kmsg.TaskIDs{}
	join.StandbyTasks = []kmsg.TaskIDs{}
	join.WarmupTasks = []kmsg.TaskIDs{}
	// The streams group reads the topic "payments", and uses "orders" as its repartition topic.
	join.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
		{SubtopologyID: "0", SourceTopics: []string{"payments"}, RepartitionSinkTopics: []string{"orders"}},
		{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "orders"}}},
	}}

	client, err := kgo.NewClient(kgo.SeedBrokers(in.cluster.Bootstrap()...), kgo.MaxVersions(nil)) // franz-go's default versions lack this API
	require.NoError(in.t, err)
	defer client.Close()

	coordinator := in.explainAll(in.stopped.streams)[0].GetCoordinator().GetNodeId()
	for _, request := range []*kmsg.StreamsGroupHeartbeatRequest{&join, &leave} {
		resp, err := client.Broker(int(coordinator)).RetriableRequest(in.t.Context(), request)
		require.NoError(in.t, err)
		require.NoError(in.t, kerr.ErrorForCode(resp.(*kmsg.StreamsGroupHeartbeatResponse).ErrorCode))
	}
}

func (in *incident) commitForStreams(topic string, offset int64) {
	in.eventually("a commit", func() bool { return in.commitTo(in.t.Context(), topic, in.stopped.streams, offset) == nil })
}

// advanceStoppedGroups moves the offsets of the streams group and the share group forward, so that the repair must rewind
// them. The repair makes an out-of-date replica the leader of "orders", which truncates the log. truncationOffset is only
// an upper bound for the log's new end offset, so both groups get an offset beyond it.
func (in *incident) advanceStoppedGroups(truncationOffset int64) {
	if in.stopped == nil {
		return
	}

	in.stopped.lowest = int64(len(in.survivors))
	in.stopped.highest = truncationOffset
	in.stopped.share = in.survivingGroup("queue")

	in.commitForStreams("orders", truncationOffset+50)
	in.repeatWhileItFails(step{commands: in.shareCommand(fmt.Sprint("--topic orders --reset-offsets --execute --to-offset ", truncationOffset+50))})
}

func (in *incident) shareCommand(arguments string) string {
	return `kafka-share-groups.sh --bootstrap-server "$BROKER" --group ` + in.stopped.share + " " + arguments
}

// checkStoppedGroups checks that the streams group and the share group would resume at the right offsets after the
// repair.
func (in *incident) checkStoppedGroups() {
	if in.stopped == nil {
		return
	}

	check := func(output, pattern string, lowest, highest int64) {
		match := regexp.MustCompile(pattern).FindStringSubmatch(output)
		require.NotNil(in.t, match, "the offset is lost: %s", pattern)

		offset, err := strconv.ParseInt(match[1], 10, 64)
		require.NoError(in.t, err)
		assert.GreaterOrEqual(in.t, offset, lowest, output)
		assert.LessOrEqual(in.t, offset, highest, output)
	}

	in.startAndStopStreams()
	offsets := in.term.run(`kafka-consumer-groups.sh --bootstrap-server "$BROKER" --all-topics --reset-offsets --to-current --dry-run --export --group ` + in.stopped.streams)
	check(offsets, `payments,0,(\d+)`, firstCommit, firstCommit)
	check(offsets, `orders,0,(\d+)`, in.stopped.lowest, in.stopped.highest)

	if in.stopped.share != "" {
		check(in.term.run(in.shareCommand("--describe --offsets")), `orders +0 +(\d+)`, in.stopped.lowest, in.stopped.highest)
	}
}
