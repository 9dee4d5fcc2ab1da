package test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// After a broker stops or crashes, each partition must get the leader that ok-to-stop predicted. Other checks that need
// three brokers run here as subtests, because such a cluster is slow to start.
func TestKafkaElectsTheLeadersThatOkToStopPredicted(t *testing.T) {
	testenv.RequireFullRun(t)
	for version, partitions := range map[string]int{"2.4.1": kafkatest.FewPartitions, "4.4.0": 50} {
		t.Run(version, func(t *testing.T) {
			kafkatest.RequireReal(t, version)
			cluster := kafkatest.Start(t, kafkatest.Options{Version: version, Brokers: 3, Partitions: partitions, SessionTimeout: 6 * time.Second})
			require.NoError(t, cluster.Warm(t.Context()))
			if version == "4.4.0" {
				t.Run("callers share requests", func(t *testing.T) { callersShareRequests(t, cluster) })
			}
			t.Run("a broker stops", func(t *testing.T) {
				report := newOperator(t, cluster).predict(func() { manyKeysWhileBrokerStops(t, cluster, cluster.Broker(2)) }, 2)
				require.Equal(t, coordsvcv1.OkToStopResponse_SAFE, report.GetVerdict(), report)
				require.NoError(t, cluster.Broker(2).Restart(t.Context()))
			})
			t.Run("a broker crashes", func(t *testing.T) { brokerCrashes(t, cluster) })
			t.Run("a broker is not in sync yet", func(t *testing.T) { brokerIsBehind(t, cluster) })
		})
	}
}

// brokerCrashes kills broker 3. Until Kafka notices the crash, it still names that broker as a coordinator, so explain
// must report UNREACHABLE.
func brokerCrashes(t *testing.T, cluster *kafkatest.Cluster) {
	o := newOperator(t, cluster)
	o.await(o.replicasInSync)
	group := o.groupsOf(3, 1)[0]
	report := o.predict(func() {
		cluster.Broker(3).Kill()
		require.Equal(t, "UNREACHABLE", o.explain(group).GetFinding())
	}, 3)
	require.Equal(t, coordsvcv1.OkToStopResponse_SAFE, report.GetVerdict(), report)
	require.NotEqualValues(t, 3, o.awaitFinding(group, "SERVING").GetPartition().GetLeader())

	code, text := o.run("ok-to-stop", "3")
	require.Equal(t, 2, code, text)
	require.Contains(t, text, "broker 3 is already down. Start it, or restart it if it is hung, before you stop any other broker. The running brokers are 1 and 2")
}

// brokerIsBehind checks that ok-to-stop reports WAIT while broker 3 is out of sync. To keep that broker behind after its
// restart, the test sets replica.fetch.min.bytes so high that the leaders delay their fetch responses.
func brokerIsBehind(t *testing.T, cluster *kafkatest.Cluster) {
	o := newOperator(t, cluster)
	o.commitOffset("missed by broker 3")
	behind := cluster.Broker(3)
	behind.Set("replica.fetch.min.bytes", "1000000")
	behind.Set("replica.fetch.wait.max.ms", "30000")
	behind.Set("replica.lag.time.max.ms", "30000") // Kafka requires this to be at least replica.fetch.wait.max.ms
	require.NoError(t, behind.Restart(t.Context()))
	report := o.okToStop(2)
	require.Equal(t, coordsvcv1.OkToStopResponse_WAIT, report.GetVerdict(), report)
	require.Contains(t, report.GetMessage(), "replicas on broker 3 are not in sync")
	code, text := o.run("ok-to-stop", "2", "--wait", "2s", "--stable-for", "1s")
	require.Equal(t, 1, code, text)
	require.Contains(t, text, "replicas on broker 3 are not in sync")
}

// Two of five brokers stop together, and later two others crash together. __transaction_state has only two replicas here,
// so ok-to-stop must also predict which partitions are left without a leader.
func TestKafkaOkToStopPredictsLeadersWhenTwoBrokersStop(t *testing.T) {
	testenv.RequireFullRun(t)
	t.Parallel()
	for _, version := range []string{"2.4.1", "3.9.2", "4.4.0"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			kafkatest.RequireReal(t, version)
			cluster := kafkatest.Start(t, kafkatest.Options{
				Version: version, Brokers: 5, Controllers: 1, SessionTimeout: 6 * time.Second,
				Partitions: 20, // with five brokers, there are 5 * 4 combinations of current and next leader
				Properties: map[string]string{"transaction.state.log.replication.factor": "2"},
			})
			require.NoError(t, cluster.Warm(t.Context()))

			o := newOperator(t, cluster)
			first, second := []*kafkatest.Broker{cluster.Broker(2), cluster.Broker(3)}, []*kafkatest.Broker{cluster.Broker(4), cluster.Broker(5)}
			o.predict(func() { require.NoError(t, concurrently(first, (*kafkatest.Broker).Stop)) }, 2, 3)
			// Restart brokers 2 and 3, and then check that ok-to-stop also predicts the new leaders after a crash. Crash brokers
			// 4 and 5 this time, because 2 and 3 will lead no partitions for some minutes after their restart.
			require.NoError(t, concurrently(first, func(b *kafkatest.Broker) error { return b.Restart(t.Context()) }))
			o.predict(func() {
				require.NoError(t, concurrently(second, func(b *kafkatest.Broker) error { b.Kill(); return nil }))
			}, 4, 5)
		})
	}
}

func concurrently(brokers []*kafkatest.Broker, do func(*kafkatest.Broker) error) error {
	var all errgroup.Group
	for _, b := range brokers {
		all.Go(func() error { return do(b) })
	}
	return all.Wait()
}
