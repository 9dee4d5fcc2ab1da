package test

import (
	"maps"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// An operator runs coordsvc commands against a real Kafka cluster. It also has a franz-go client, to change the cluster
// and to verify coordsvc's results independently.
type operator struct {
	t       *testing.T
	cluster *kafkatest.Cluster
	kafka   *kgo.Client
	flags   []string // added to every command
}

func newOperator(t *testing.T, cluster *kafkatest.Cluster) operator {
	t.Helper()
	// Limit the API versions, because the newest version of OffsetCommit identifies topics by id, and commitOffset sets only
	// names.
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...), kgo.MaxVersions(kversion.V3_7_0()))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return operator{t, cluster, client, nil}.on("PLAINTEXT", "--timeout", "20s")
}

// on returns a copy of the operator that connects through the given listener. The copy uses the given flags instead of the
// operator's own.
func (o operator) on(listener string, flags ...string) operator {
	o.flags = slices.Concat(flags, []string{"--kafka-brokers", strings.Join(o.cluster.BootstrapOf(listener), ",")})
	return o
}

// run runs a coordsvc command, and returns its exit code and its combined stdout and stderr.
func (o operator) run(args ...string) (int, string) {
	o.t.Helper()
	cmd := command(slices.Concat(args, o.flags)...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		require.IsType(o.t, &exec.ExitError{}, err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

// read runs a coordsvc command with -o json, and unmarshals the output into m.
func (o operator) read(m proto.Message, args ...string) {
	o.t.Helper()
	out, _ := command(slices.Concat(args, o.flags, []string{"-o", "json"})...).Output() // the exit code is 1 if something is wrong with the cluster
	require.NoError(o.t, protojson.Unmarshal(out, m), "%v: %s", args, out)
}

func (o operator) explainAll(keys ...string) []*coordsvcv1.CoordinatorResult {
	o.t.Helper()
	var resp coordsvcv1.FindCoordinatorsResponse
	o.read(&resp, append([]string{"explain"}, keys...)...)
	require.Len(o.t, resp.GetResults(), len(keys))
	return resp.GetResults()
}

func (o operator) explain(key string) *coordsvcv1.Explanation {
	o.t.Helper()
	return o.explainAll(key)[0].GetExplanation()
}

// awaitFinding waits until explain reports the given finding for the key, such as "SERVING".
func (o operator) awaitFinding(key, finding string) *coordsvcv1.Explanation {
	o.t.Helper()
	var last *coordsvcv1.Explanation
	o.await(func() bool { last = o.explain(key); return last.GetFinding() == finding })
	require.Equal(o.t, finding, last.GetFinding(), last)
	return last
}

// await returns once the condition is true, or after two minutes. It doesn't fail the test, so the caller must check
// whether the condition was met.
func (o operator) await(condition func() bool) {
	for end := time.Now().Add(2 * time.Minute); !condition() && time.Now().Before(end); {
		time.Sleep(100 * time.Millisecond)
	}
}

func (o operator) okToStop(nodes ...int32) *coordsvcv1.OkToStopResponse {
	o.t.Helper()
	var resp coordsvcv1.OkToStopResponse
	o.read(&resp, append([]string{"ok-to-stop"}, texts(nodes)...)...)
	return &resp
}

func texts(nodes []int32) (list []string) {
	for _, n := range nodes {
		list = append(list, strconv.Itoa(int(n)))
	}
	return list
}

// groupsOf returns n group ids that the given broker coordinates.
func (o operator) groupsOf(node int32, n int) (groups []string) {
	o.t.Helper()
	for _, r := range o.explainAll(kafkatest.WellFormedKeys(0, "of", 100)...) {
		if r.GetCoordinator().GetNodeId() == node && len(groups) < n {
			groups = append(groups, r.GetKey())
		}
	}
	require.Len(o.t, groups, n)
	return groups
}

// topics returns all topics, as Kafka describes them.
func (o operator) topics() []kmsg.MetadataResponseTopic {
	o.t.Helper()
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(o.t.Context(), o.kafka)
	require.NoError(o.t, err)
	return resp.Topics
}

// leaders maps partition names like "orders-0" to the ids of their leaders. It omits partitions without a leader.
func (o operator) leaders() map[string]int32 {
	o.t.Helper()
	leaders := make(map[string]int32)
	for _, t := range o.topics() {
		for _, p := range t.Partitions {
			if p.Leader >= 0 {
				leaders[*t.Topic+"-"+strconv.Itoa(int(p.Partition))] = p.Leader
			}
		}
	}
	return leaders
}

// replicasInSync reports whether all replicas of all partitions are in sync.
func (o operator) replicasInSync() bool {
	for _, t := range o.topics() {
		for _, p := range t.Partitions {
			if len(p.ISR) < len(p.Replicas) {
				return false
			}
		}
	}
	return true
}

// createTopic creates a topic with one replica.
func (o operator) createTopic(name string, partitions int32) {
	o.t.Helper()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, partitions, 1
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	resp, err := request.RequestWith(o.t.Context(), o.kafka)
	require.NoError(o.t, err)
	require.Zero(o.t, resp.Topics[0].ErrorCode)
}

// commitOffset creates a group for a test by committing an offset. It retries as Kafka's clients do, because on a busy
// machine the commit can time out before the followers have replicated it.
func (o operator) commitOffset(group string) {
	o.t.Helper()

	var err error
	o.await(func() bool {
		err = o.tryCommit(group)
		return !kerr.IsRetriable(err)
	})
	require.NoError(o.t, err)
}

func (o operator) tryCommit(group string) error {
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Group, commit.Generation = group, -1
	topic, partition := kmsg.NewOffsetCommitRequestTopic(), kmsg.NewOffsetCommitRequestTopicPartition()
	topic.Topic, partition.Offset = "__consumer_offsets", 1
	topic.Partitions = append(topic.Partitions, partition)
	commit.Topics = append(commit.Topics, topic)
	resp, err := commit.RequestWith(o.t.Context(), o.kafka)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// predict runs ok-to-stop for the given brokers, and then calls stop, which must stop them. It checks that each partition
// ends up with the leader that ok-to-stop predicted.
func (o operator) predict(stop func(), nodes ...int32) *coordsvcv1.OkToStopResponse {
	o.t.Helper()
	o.await(o.replicasInSync)
	want, moves := o.leaders(), 0
	report := o.okToStop(nodes...)
	for _, p := range report.GetPartitions() {
		name := p.GetTopic() + "-" + strconv.Itoa(int(p.GetPartition()))
		switch {
		case p.GetFate() == coordsvcv1.Fate_NO_COORDINATOR:
			delete(want, name)
		case p.NextLeader != nil:
			want[name] = p.GetNextLeader()
			moves++
		}
	}
	require.Positive(o.t, moves, report)
	stop()
	var now map[string]int32
	o.await(func() bool { now = o.leaders(); return maps.Equal(want, now) })
	require.Equal(o.t, want, now)
	return report
}
