package browser

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

const group, cyrillicGroup, transactionalID = "my group", "заказы", "ledger-1"

func TestKafkaBrokerFailsAndRecoversInTheConsole(t *testing.T) {
	const version = "4.4.0"
	if os.Getenv("KAFKATEST_REAL") != "1" {
		t.Skip("starts real Kafka: run by make test-console-kafka")
	}
	kafkatest.RequireReal(t, version)

	program := buildProgram(t)
	cluster := kafkatest.Start(t, kafkatest.Options{
		Version: version, Brokers: 3, Partitions: kafkatest.FewPartitions,
		Properties: map[string]string{"min.insync.replicas": "2"},
	})
	require.NoError(t, cluster.Warm(t.Context()))
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...))
	require.NoError(t, err)
	defer client.Close()
	createTopic(t, client)
	for _, name := range []string{group, cyrillicGroup, "orders"} {
		commit(t, client, name)
	}
	initProducer(t, client)

	b := newTabAt(t, serve(t, program, cluster))
	b.open("/console")
	b.signIn(consoletest.OnCall)
	requireAnswer := func(path, text string, exitCode int) {
		t.Helper()
		b.checkUntil(path, text)
		code, output := runInShell(t.Context(), program, b.copied(asCommand))
		require.Equal(t, exitCode, code, "%s\n%s", b.copied(asCommand), output)
	}

	requireAnswer("lookup", "is healthy", 0)
	b.checkNames()
	b.checkSecondPageOfKeys()
	failing := coordinatorOf(t, client)
	node, other := strconv.Itoa(int(failing)), strconv.Itoa(int(failing%3+1))
	requireAnswer("explain?key=my+group", "Broker "+node+" is the coordinator for my group", 0)
	require.NotContains(t, b.text(".answer"), "looks like a list")
	requireAnswer("lookup?keys=your+group", `"your group" looks like a list`, 1)
	requireAnswer("ok-to-stop?nodeIds="+node, "\nSAFE to stop broker "+node, 0)

	cluster.Broker(failing).Kill()
	requireAnswer("lookup", "broker "+node+" is down", 1)
	commit(t, client, group) // waits until another broker has taken over
	requireAnswer("explain?key=my+group", "Broker "+strconv.Itoa(int(coordinatorOf(t, client)))+" is the coordinator", 0)
	require.Contains(t, b.text(".replicas .down"), "Broker "+node)
	requireAnswer("brokers", "2 of 3 brokers are up", 1)
	b.look("kafka-brokers")
	requireAnswer("ok-to-stop?nodeIds="+other, "NOT SAFE to stop broker "+other, 1)
	b.checkUntil("keys", group)

	require.NoError(t, cluster.Broker(failing).Restart(t.Context()))
	requireAnswer("lookup", "is healthy", 0)
	requireAnswer("brokers", "All 3 brokers are up", 0)
	requireAnswer("ok-to-stop?nodeIds="+other, "\nSAFE to stop broker "+other, 0)
	commit(t, client, group)

	controller := activeController(t, client)
	b.checkUntil("brokers", fmt.Sprintf("Broker %d is the active controller", controller))
	require.NoError(t, cluster.Broker(controller).Stop())
	b.checkUntil("brokers", "2 of 3 brokers are up")
	successor := activeController(t, client)
	require.NotEqual(t, controller, successor)
	b.checkUntil("brokers", fmt.Sprintf("Broker %d is the active controller", successor))
	b.look("kafka-new-controller")
}

// checkNames pastes lists of the keys that the test has created.
func (b *tab) checkNames() {
	for _, list := range []string{
		`["my group", "\u0437\u0430\u043a\u0430\u0437\u044b", "ledger-1"]`,
		"- my group\n- заказы\n- ledger-1",
		" my group\nзаказы ledger-1",
	} {
		b.open("/console/lookup")
		b.load(fill("#keys", list), click("#question button"))
		b.press("Look up the names separately", "1 of 3 groups does not exist")
		require.Equal(b.t, group+"\n"+cyrillicGroup+"\n"+transactionalID, b.typed("keys"), list)
		require.Contains(b.t, b.text(".answer"), "A transactional id has this name")
	}
	b.look("kafka-names")
	b.press("Look up the transactional id", "2 of 3 transactional ids do not exist")
}

func (b *tab) checkSecondPageOfKeys() {
	b.open("/console/keys?pageSize=2")
	require.Equal(b.t, []string{group, "orders"}, b.visibleTexts(".key bdi"))
	b.load(clickOn("Next page"))
	require.Contains(b.t, b.text(".pager"), "Page 2 of 2")
	require.Equal(b.t, []string{cyrillicGroup}, b.visibleTexts(".key bdi"))
	b.look("kafka-keys-page-2")
}

// checkUntil opens a page, and clicks "Check again" until the answer contains the text. A text that begins with a line
// break matches only at the start of a line.
func (b *tab) checkUntil(path, text string) {
	b.t.Helper()
	b.open("/console/" + path)
	for end := time.Now().Add(2 * time.Minute); ; {
		b.await(complete)
		answer := "\n" + b.text(".answer")
		if strings.Contains(answer, text) {
			return
		}
		require.True(b.t, time.Now().Before(end), "%s never showed %q:%s", path, text, answer)
		time.Sleep(time.Second) // leave the CPU to Kafka
		b.load(click(".checked button"))
	}
}

// serve runs coordsvc for the cluster until the end of the test.
func serve(t *testing.T, program string, cluster *kafkatest.Cluster) *consoletest.Site {
	t.Helper()
	service := exec.CommandContext(t.Context(), program, "serve", "--kafka-brokers", strings.Join(cluster.Bootstrap(), ","),
		"--auth-token-file", testenv.File(t, "tokens", "oncall:"+consoletest.OnCall+"\n"), "--log-format", "json",
		"--http-address", "127.0.0.1:0", "--grpc-address", "127.0.0.1:0", "--admin-address", "127.0.0.1:0")
	log, err := service.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, service.Start())
	t.Cleanup(func() { _ = service.Wait() }) // the end of the test has killed it

	for lines := bufio.NewScanner(log); lines.Scan(); {
		t.Log(lines.Text())
		var line struct{ Msg, Protocol, Address string }
		_ = json.Unmarshal(lines.Bytes(), &line) // a usage error is not JSON
		if line.Msg == "listening" && line.Protocol == "REST" {
			go func() { _, _ = io.Copy(io.Discard, log) }()
			return &consoletest.Site{URL: "http://" + line.Address}
		}
	}
	t.Fatal("coordsvc serve ended before it listened")
	return nil
}

func createTopic(t *testing.T, client *kgo.Client) {
	t.Helper()
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "orders", NumPartitions: 3, ReplicationFactor: 3}}
	resp, err := req.RequestWith(t.Context(), client)
	require.NoError(t, err)
	require.Zero(t, resp.Topics[0].ErrorCode)
}

// commit commits an offset for a group, and retries until Kafka accepts it.
func commit(t *testing.T, client *kgo.Client, name string) {
	t.Helper()
	require.Eventually(t, func() bool {
		metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), client)
		if err != nil {
			return false
		}
		i := slices.IndexFunc(metadata.Topics, func(topic kmsg.MetadataResponseTopic) bool { return *topic.Topic == "orders" })
		if i < 0 {
			return false
		}

		req := kmsg.NewPtrOffsetCommitRequest()
		req.Group = name
		req.Topics = []kmsg.OffsetCommitRequestTopic{{
			Topic: "orders", TopicID: metadata.Topics[i].TopicID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{LeaderEpoch: -1}},
		}}
		resp, err := req.RequestWith(t.Context(), client)
		return err == nil && resp.Topics[0].Partitions[0].ErrorCode == 0
	}, 2*time.Minute, 200*time.Millisecond)
}

func coordinatorOf(t *testing.T, client *kgo.Client) int32 {
	t.Helper()
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorKeys = []string{group}
	resp, err := req.RequestWith(t.Context(), client)
	require.NoError(t, err)
	require.Zero(t, resp.Coordinators[0].ErrorCode)
	return resp.Coordinators[0].NodeID
}

// initProducer makes Kafka remember the transactional id.
func initProducer(t *testing.T, client *kgo.Client) {
	t.Helper()
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID = new(transactionalID)
	req.TransactionTimeoutMillis = 60_000
	require.Eventually(t, func() bool {
		resp, err := req.RequestWith(t.Context(), client)
		return err == nil && resp.ErrorCode == 0
	}, 2*time.Minute, 200*time.Millisecond)
}

// activeController returns the leader of the controller quorum, once there is one.
func activeController(t *testing.T, client *kgo.Client) (leader int32) {
	t.Helper()
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}
	require.Eventually(t, func() bool {
		resp, err := req.RequestWith(t.Context(), client)
		if err != nil || resp.ErrorCode != 0 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
			return false
		}
		leader = resp.Topics[0].Partitions[0].LeaderID
		return true
	}, 2*time.Minute, 200*time.Millisecond)
	return leader
}
