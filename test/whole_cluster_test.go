package test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

const (
	// fetchBytes limits the size of a producer's batch and of a replica's fetch. Kafka applies a replication throttle only
	// between fetches, so one large fetch would let a throttled replica catch up at once.
	fetchBytes   = 32 << 10
	minISRConfig = "min.insync.replicas"
)

// The test checks that a rolling restart guarded by ok-to-stop breaks no writes, and that ok-to-stop gives the right
// verdict for topics that are, for example, lagging or being reassigned. The Kafka 2.7 cluster has an authorizer, with
// coordsvc as a super user.
func TestKafkaWritesSucceedDuringARollingRestartGuardedByOkToStop(t *testing.T) {
	t.Parallel()
	for version, properties := range map[string]map[string]string{
		"2.7.2": {"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "super.users": "User:ANONYMOUS"},
		"4.4.0": {},
	} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			kafkatest.RequireReal(t, version)
			properties["replica.fetch.max.bytes"], properties["replication.quota.window.num"] = strconv.Itoa(fetchBytes), "3"
			cluster := kafkatest.Start(t, kafkatest.Options{Version: version, Brokers: 3, Partitions: 3, Properties: properties})
			o := newOperator(t, cluster)
			o.placeTopic("orders", []int32{2, 3, 1}, minISRConfig, "2")
			require.Contains(t, o.expect("SAFE", "2").GetMessage(), "doesn't coordinate any groups or transactions")
			o.await(func() bool { return o.tryCommit("first") == nil })
			require.Empty(t, o.expect("SAFE", "2").GetNotChecked())

			t.Run("the README's commands need only a URL and a token", func(t *testing.T) { onlyAURLAndAToken(t, newOperator(t, cluster), cluster) })
			t.Run("the documented restart loop breaks no writes", func(t *testing.T) { loopBreaksNothing(t, newOperator(t, cluster)) })
			t.Run("each topic state gets the right verdict", func(t *testing.T) { eachStateHasItsVerdict(t, newOperator(t, cluster)) })
			t.Run("the loop breaks writes if it ignores topics", func(t *testing.T) { loopBreaksWrites(t, newOperator(t, cluster)) })
		})
	}
}

func loopBreaksNothing(t *testing.T, o operator) {
	o.throttle(150 << 10)
	w := newWorkload(o, "orders")
	code, restarted, output := runLoop(t, w, "")
	require.NoError(t, w.refused.Err(), "a write got NOT_ENOUGH_REPLICAS\n%s", output)
	require.Equal(t, 0, code, output)
	require.Equal(t, []int32{1, 2, 3}, restarted)
	require.True(t, o.replicasInSync(), "the loop must wait for the last broker")
	w.verify(t)
}

// loopBreaksWrites runs the restart loop from docs/rolling-restart.md with --ignore-topic '*', and checks that writes then
// fail. It must run after eachStateHasItsVerdict, because it needs the replication throttle that is set there.
func loopBreaksWrites(t *testing.T, o operator) {
	testenv.RequireFullRun(t)
	w := newWorkload(o, "orders")
	code, restarted, output := runLoop(t, w, "--ignore-topic '*'")
	require.Error(t, w.refused.Err(), "no write got NOT_ENOUGH_REPLICAS\n%s", output)
	require.Equal(t, []int32{1}, restarted, "the loop must end at broker 2, whose shutdown makes writes fail")
	require.NotZero(t, code, "a failed restart must fail the loop")
}

// runLoop runs the systemctl restart loop from docs/rolling-restart.md while the workload is writing. It passes the given
// flags to each coordsvc command in the loop. A fake ssh restarts the test brokers, and writes a megabyte while each one
// is down, so that the broker has to catch up.
func runLoop(t *testing.T, w *workload, flags string) (code int, restarted []int32, output string) {
	t.Helper()
	restarts := httptest.NewServer(http.HandlerFunc(func(reply http.ResponseWriter, r *http.Request) {
		id, _ := strconv.Atoi(r.URL.RawQuery)
		broker := w.o.cluster.Broker(int32(id))
		err := broker.Stop()
		if w.write(w.topic, 1000); err == nil && w.refused.Err() == nil && broker.Restart(t.Context()) == nil {
			restarted = append(restarted, broker.ID)
		} else {
			reply.WriteHeader(http.StatusInternalServerError)
		}
	}))
	defer restarts.Close()

	dir := t.TempDir()
	for name, line := range map[string]string{
		"coordsvc": fmt.Sprintf(`exec %s "$@" --stable-for 1s %s`, program, flags),
		"ssh":      fmt.Sprintf(`[ "$2" != sudo ] || exec curl -fsS --noproxy '*' "%s?$(echo "$1" | tr -cd 0-9)"`, restarts.URL),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+line+"\n"), 0o700))
	}
	recipe := exampleBrokers.ReplaceAllString(blockWith(t, "../docs/rolling-restart.md", "systemctl"), strings.Join(w.o.cluster.Bootstrap(), ","))
	loop := shellCommand(t.Context(), zshInFullRun(t, "sh"), "-c", recipe)
	loop.Dir, loop.Env = dir, slices.Concat(command().Env, []string{"PATH=" + dir + ":" + os.Getenv("PATH")})

	defer w.run()()
	out, _ := loop.CombinedOutput()
	t.Logf("%s", out)
	restarts.Close() // waits for the handlers
	return loop.ProcessState.ExitCode(), restarted, string(out)
}

// blockWith returns the document's first sh code block that contains the given text.
func blockWith(t *testing.T, document, text string) string {
	t.Helper()
	content, err := os.ReadFile(document)
	require.NoError(t, err)
	blocks := shellBlocks.FindAllStringSubmatch(string(content), -1)
	i := slices.IndexFunc(blocks, func(block []string) bool { return strings.Contains(block[1], text) })
	require.GreaterOrEqual(t, i, 0, "%s has no block with %s", document, text)
	return blocks[i][1]
}

// eachStateHasItsVerdict puts several topics into different states. It then checks the verdict for each state, by telling
// ok-to-stop to ignore all other topics.
func eachStateHasItsVerdict(t *testing.T, o operator) {
	const kilobytes = 1000 // at the throttled rate, a replica needs minutes to fetch this much
	o.throttle(1 << 10)
	w := newWorkload(o, "orders")
	o.placeTopic("lenient", []int32{2, 3, 1}, minISRConfig, "1")
	o.placeTopic("unclean", []int32{2, 1}, minISRConfig, "1", "unclean.leader.election.enable", "true")
	require.NoError(t, o.cluster.Broker(1).Stop())
	for _, topic := range []string{"orders", "lenient", "unclean"} {
		w.write(topic, kilobytes)
	}
	require.NoError(t, o.cluster.Broker(1).Restart(t.Context()))
	o.placeTopic("single", []int32{2})
	o.placeTopic("pair", []int32{1, 2}, minISRConfig, "2")
	o.placeTopic("moving", []int32{2})
	o.placeTopic("growing", []int32{1, 2}, minISRConfig, "1")
	w.write("moving", kilobytes)
	w.write("growing", kilobytes)
	o.reassign("moving", 3)
	o.reassign("growing", 1, 2, 3)
	o.await(func() bool {
		return slices.ContainsFunc(o.topics(), func(t kmsg.MetadataResponseTopic) bool {
			return *t.Topic == "growing" && len(t.Partitions[0].Replicas) == 3
		})
	})

	all := []string{"orders", "lenient", "unclean", "single", "pair", "moving", "growing"}
	for _, state := range []struct {
		topic, broker, want string
		waitingHelps        bool
	}{
		{"orders", "2", "NOT_SAFE WRITES_FAIL", true},
		{"orders", "1", "SAFE", false}, // broker 1 has the lagging replica
		{"lenient", "2", "WAIT REPLICAS_LAGGING", true},
		{"single", "2", "NOT_SAFE TOPICS_OFFLINE", false},
		{"", "2", "SAFE", false},
		{"pair", "2", "NOT_SAFE WRITES_FAIL", false},
		{"unclean", "2", "NOT_SAFE RECORDS_LOST", true},
		{"moving", "2", "NOT_SAFE TOPICS_OFFLINE", true},
		{"growing", "2", "SAFE", false},
	} {
		others := slices.DeleteFunc(slices.Clone(all), func(topic string) bool { return topic == state.topic })
		resp := o.expect(state.want, state.broker, "--ignore-topic", strings.Join(others, ","))
		require.Equal(t, state.waitingHelps, resp.GetWaitingHelps(), state)
		if state.want != "SAFE" {
			require.Contains(t, resp.GetMessage(), `topic "`+state.topic+`"`)
		}
	}
	require.True(t, slices.ContainsFunc(o.topics(), func(t kmsg.MetadataResponseTopic) bool { return *t.Topic == "growing" && len(t.Partitions[0].ISR) == 2 }),
		"the added replica must still lag")
}

// If min.insync.replicas exceeds the replica count, offset commits fail before Kafka 3.7. From 3.7 on they
// succeed, because Kafka caps the config at the replica count. "coordsvc explain" must report COMMITS_FAIL
// on 3.6.2, and SERVING on 3.7.0.
func TestKafkaMinISRThatBlocksOffsetCommitsIsDetected(t *testing.T) {
	testenv.RequireFullRun(t)
	t.Parallel()
	for version, finding := range map[string]string{"3.6.2": "COMMITS_FAIL", "3.7.0": "SERVING"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			// RequireReal would skip both versions under test, because they aren't in the Makefile's KAFKA_VERSIONS. Pass 3.7.2
			// instead, which is in that list, so that this test runs whenever the tests for 3.7.2 do.
			kafkatest.RequireReal(t, "3.7.2")
			o := newOperator(t, kafkatest.Start(t, kafkatest.Options{Version: version, Partitions: 1, Properties: map[string]string{minISRConfig: "2"}}))
			code, text := o.run("lookup", "g1")
			require.Equal(t, 0, code, text)
			o.awaitFinding("g1", finding)
			require.Equal(t, finding == "SERVING", o.tryCommit("g1") == nil)
		})
	}
}
