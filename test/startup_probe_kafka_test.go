//go:build linux

package test

import (
	"flag"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

var probeVersions = flag.String("probe-versions", "", "restart brokers of these Kafka versions with the startup probe")

const (
	probeTopic = "orders"
	// backlogKilobytes is how much data a broker misses while it restarts. At the throttled rate of 1 KiB per second,
	// catching up takes about 16 minutes. So the broker is still behind after the test's 3-minute wait (probeEventTimeout).
	backlogKilobytes = 1000
	// The replication throttles are in bytes per second.
	slowReplicationRate = 1 << 10
	fastReplicationRate = 1 << 30
)

// TestKafkaStartupProbe tests the probe from docs/startup-probe.md by restarting brokers while a producer writes with
// acks=all. The test takes minutes, so it is skipped unless the flag -probe-versions lists Kafka versions. Run it with
// make test-probe.
func TestKafkaStartupProbe(t *testing.T) {
	testenv.RequireFullRun(t)
	if *probeVersions == "" {
		t.Skip("takes minutes: run by make test-probe (-probe-versions)")
	}

	for version := range strings.FieldsFuncSeq(*probeVersions, func(r rune) bool { return r == ',' }) {
		t.Run(version, func(t *testing.T) {
			kafkatest.RequireReal(t, version)
			cluster := kafkatest.Start(t, kafkatest.Options{
				Version: version, Brokers: 3, Partitions: 3,
				SessionTimeout: 18 * time.Second, // long enough for a killed broker to start again
				Properties: map[string]string{
					"replica.fetch.max.bytes":      strconv.Itoa(fetchBytes),
					"replication.quota.window.num": "3",
					"auto.leader.rebalance.enable": "false", // so that only a restart moves a leader
				},
			})
			o := newOperator(t, cluster)
			o.placeTopic(probeTopic, []int32{2, 3, 1}, minISRConfig, "2")
			o.await(func() bool { return o.tryCommit("first") == nil })
			service := serve(t, cluster.Bootstrap())
			service.ready(t)

			t.Run("a rolling update waits for each broker", func(t *testing.T) { rollWithProbe(t, newOperator(t, cluster), service) })
			t.Run("a killed broker is not ready before Kafka notices", func(t *testing.T) { killWithProbe(t, newOperator(t, cluster), service) })
			t.Run("waiting only for the port breaks writes", func(t *testing.T) { rollWithPortCheck(t, newOperator(t, cluster)) })
		})
	}
}

// restartBehind restarts a broker, and throttles replication so that the broker lags until the test raises the rate. It
// starts the startup probe together with the broker, as Kubernetes does. It returns once the broker responds.
func restartBehind(t *testing.T, w *workload, broker *kafkatest.Broker, probe startupProbe) *probeRun {
	t.Helper()
	w.o.throttle(slowReplicationRate)
	require.NoError(t, broker.Stop())
	w.write(probeTopic, backlogKilobytes)
	require.NoError(t, w.refused.Err(), "a write got NOT_ENOUGH_REPLICAS while broker %d was down", broker.ID)
	run := probe.start(t)
	require.NoError(t, broker.Restart(t.Context()))
	return run
}

func rollWithProbe(t *testing.T, o operator, service *process) {
	w := newWorkload(o, probeTopic)
	stopWriting := w.run()
	defer stopWriting()
	for _, id := range []int32{3, 2, 1} { // a StatefulSet begins with its last Pod
		broker := o.cluster.Broker(id)
		addr, responses := recordResponses(t, service)
		run := restartBehind(t, w, broker, probeFromPage(t, addr, broker.Addr()))
		run.requireWaitsFor(responses, saysLagging, 2)
		require.False(t, o.replicasInSync(), "broker %d must still lag", id)
		require.Zero(t, responses.count(saysHealthy), "%s", responses)

		o.throttle(fastReplicationRate)
		run.requirePasses()
		require.Positive(t, responses.count(saysHealthy), "%s", responses)
	}
	stopWriting()
	require.NoError(t, w.refused.Err(), "a write got NOT_ENOUGH_REPLICAS")
	w.verify(t)
}

// killWithProbe kills a partition leader and restarts it at once. The broker's startup probe must not pass before Kafka
// has noticed the crash.
func killWithProbe(t *testing.T, o operator, service *process) {
	w := newWorkload(o, probeTopic)
	w.write(probeTopic, 1)
	stopWriting := w.run()
	defer stopWriting()
	const partition = probeTopic + "-0"
	killed := o.cluster.Broker(o.leaders()[partition])
	survivor := o.cluster.Broker(killed.ID%3 + 1)
	addr, responses := recordResponses(t, service)
	probe := probeFromPage(t, addr, killed.Addr())

	// The first probe must run before Kafka notices the crash, so skip the initial delay. A probe can run that
	// early in a real cluster too. Kafka notices a crash only after the broker's session timeout, which can be
	// longer than the initial delay.
	probe.initialDelay = 0

	killed.Kill()
	run := probe.start(t)
	restarted := make(chan struct{})
	t.Cleanup(func() { <-restarted })
	go func() {
		defer close(restarted)
		// With ZooKeeper, a restart fails until the killed broker's session has expired, so keep trying.
		for t.Context().Err() == nil && killed.Restart(t.Context()) != nil {
			t.Logf("broker %d exited, so it starts again", killed.ID)
		}
	}()
	run.requireWaitsFor(responses, saysSilent, 1)
	require.NoError(t, inSync(survivor.Addr(), 3), "Kafka must still list the killed broker as in sync")

	// coordsvc must not report a healthy cluster until the killed broker's partition has a new leader. So check the leader
	// as soon as the first "healthy" report appears. A check after the probe has finished could miss a report that came too
	// early, because Kafka may have elected a leader in the meantime.
	require.Eventually(t, func() bool { return responses.count(saysHealthy) > 0 }, probeEventTimeout, 10*time.Millisecond, "%s", responses)
	require.NotEqual(t, killed.ID, o.leaders()[partition], "the cluster counted as healthy before Kafka had elected another leader")
	run.requirePasses()
	<-restarted

	stopWriting()
	require.NoError(t, w.refused.Err(), "a write got NOT_ENOUGH_REPLICAS")
	w.write(probeTopic, 1)
	o.await(func() bool {
		w.commit(t.Context(), w.next.Load())
		return w.committed > 0
	})
	w.verify(t)
}

// rollWithPortCheck is the control experiment for [rollWithProbe]. It uses a startup probe that waits only for the
// broker's port, and checks that a rolling restart then makes writes fail.
func rollWithPortCheck(t *testing.T, o operator) {
	w := newWorkload(o, probeTopic)
	broker := o.cluster.Broker(3)
	probe := probeFromPage(t, kafkatest.ReserveAddr(t), broker.Addr())
	lines := strings.Split(strings.TrimSpace(probe.script), "\n")
	probe.script = lines[len(lines)-1]

	restartBehind(t, w, broker, probe).requirePasses()
	require.False(t, o.replicasInSync(), "broker 3 must still lag")
	require.NoError(t, o.cluster.Broker(2).Stop())
	w.write(probeTopic, 1)
	require.Error(t, w.refused.Err(), "no write got NOT_ENOUGH_REPLICAS")
}
