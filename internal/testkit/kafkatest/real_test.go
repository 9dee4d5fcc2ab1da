package kafkatest

import (
	"bufio"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// The test starts a cluster with two Kafka versions, and checks that all brokers return the same coordinators. It then
// pauses, resumes and kills one broker, which must stop being returned as a coordinator. Finally, it restarts that broker
// on the same port with a newer version.
func TestKafkaClusterWithMixedVersionsSurvivesABrokerKillAndUpgrade(t *testing.T) {
	testenv.RequireFullRun(t)
	RequireReal(t, "2.8.2", "3.7.2")
	c := Start(t, Options{Versions: []string{"2.8.2", "3.7.2", "2.8.2"}, Partitions: FewPartitions, SessionTimeout: 3 * time.Second})
	require.NoError(t, c.Warm(t.Context()))
	lost, other := c.Broker(3), c.Broker(1)
	key := keyOf(t, other, lost.ID)

	require.NoError(t, lost.Pause())
	_, err := rawBrokers(lost.Addr(), 500*time.Millisecond)
	require.ErrorContains(t, err, "timeout")
	require.NoError(t, lost.Resume())
	require.NoError(t, lost.waitReady(t.Context(), []int32{1, 2, 3}))

	lost.Kill()
	_, err = net.Dial("tcp", lost.Addr())
	require.ErrorContains(t, err, "refused")
	hasOtherCoordinator := func() bool {
		found, err := other.findAll(0, []string{key})
		return err == nil && found[0].Node != lost.ID
	}
	require.Eventually(t, hasOtherCoordinator, 30*time.Second, 100*time.Millisecond)

	require.NoError(t, lost.RestartAs(t.Context(), "3.7.2"))
	require.Equal(t, "3.7.2", lost.Version())
	require.NoError(t, c.Warm(t.Context()))
	require.Equal(t, kafkawire.Version(3), offeredBy(t, other.Addr())[kafkawire.APIKeyFindCoordinator].Max)
	require.Equal(t, kafkawire.Version(4), offeredBy(t, lost.Addr())[kafkawire.APIKeyFindCoordinator].Max)
	require.NoError(t, lost.Pause()) // Close must not wait for a paused broker
}

// keyOf returns a consumer group whose coordinator is the given node.
func keyOf(t *testing.T, b *Broker, node int32) string {
	t.Helper()
	keys := WellFormedKeys(0, "lost", 200)
	found, err := b.findAll(0, keys)
	require.NoError(t, err)
	for i, f := range found {
		if f.Node == node {
			return keys[i]
		}
	}
	t.Fatalf("broker %d coordinates none of %d groups", node, len(keys))
	return ""
}

// The fields of Options are enough to set up a second listener and its SCRAM users.
func TestKafkaBrokerStartsWithAnExtraListenerThatRequiresSASL(t *testing.T) {
	testenv.RequireFullRun(t)
	RequireReal(t, "4.4.0")
	const scram = "listener.name.clients.scram-sha-256.sasl.jaas.config"
	c := Start(t, Options{
		Version:   "4.4.0",
		Listeners: []Listener{{Name: "CLIENTS", Protocol: "SASL_PLAINTEXT"}},
		Properties: map[string]string{
			"sasl.enabled.mechanisms": "SCRAM-SHA-256",
			scram:                     "org.apache.kafka.common.security.scram.ScramLoginModule required;",
		},
		FormatArgs: []string{"--add-scram", "SCRAM-SHA-256=[name=alice,password=secret]"},
	})
	clients := c.BootstrapOf("CLIENTS")[0]
	require.NotEqual(t, c.Bootstrap()[0], clients)
	require.Contains(t, offeredBy(t, clients), kafkawire.APIKeySaslHandshake)
	_, err := rawBrokers(clients, time.Second) // refused before authentication
	require.Error(t, err)
}

// If a broker cannot start, the error includes the end of its log, and no process is left running.
func TestKafkaLaunchWithAnInvalidConfigFailsAndLeavesNoProcess(t *testing.T) {
	testenv.RequireFullRun(t)
	for _, test := range []struct{ version, property, value, says string }{
		{"4.4.0", "num.io.threads", "none", "storage format"},
		{"4.4.0", "authorizer.class.name", "no.such.Class", "no.such.Class"},
		{"1.1.1", "authorizer.class.name", "no.such.Class", "no.such.Class"},
	} {
		t.Run(test.version+" "+test.property, func(t *testing.T) {
			RequireReal(t, test.version)
			dir := t.TempDir()
			_, err := Launch(t.Context(), Options{Version: test.version, Dir: dir, Properties: map[string]string{test.property: test.value}})
			require.ErrorContains(t, err, test.says)
			require.ErrorContains(t, err, "Kafka "+test.version)
			require.Empty(t, processesIn(t, dir))
		})
	}
}

// Killing the test binary also kills its brokers.
func TestKafkaProcessesExitWhenTheTestBinaryIsKilled(t *testing.T) {
	const role = "KAFKATEST_LAUNCH_IN"
	if dir := os.Getenv(role); dir != "" { // this is the child process that the test kills
		_, err := Launch(t.Context(), Options{Version: "1.1.1", Dir: dir})
		os.Stdout.WriteString("launched\n")
		require.NoError(t, err)
		select {}
	}
	testenv.RequireFullRun(t)
	RequireReal(t, "1.1.1")
	dir := t.TempDir()
	cmd := testenv.Tool(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(cmd.Env, role+"="+dir)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	lines := bufio.NewScanner(out)
	for lines.Scan() && lines.Text() != "launched" {
	}
	require.NotEmpty(t, processesIn(t, dir), "ZooKeeper and the broker run")
	require.NoError(t, cmd.Process.Kill())
	require.Error(t, cmd.Wait())
	require.Eventually(t, func() bool { return len(processesIn(t, dir)) == 0 }, 10*time.Second, 50*time.Millisecond)
}
