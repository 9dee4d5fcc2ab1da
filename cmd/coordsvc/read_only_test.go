package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func TestReadOnlyLookupWaitsUpToItsTimeoutForABrokerToRespond(t *testing.T) {
	t.Parallel()

	const timeout = 30 * time.Second
	for _, c := range []struct {
		name  string
		after func(s *stage, name *balancer, green string) // runs five seconds into the lookup
		want  string
	}{
		{"the brokers return", func(s *stage, _ *balancer, _ string) { _ = s.cluster.Change(democluster.State{}) }, `"nodeId"`},
		{"another cluster responds", func(_ *stage, name *balancer, green string) { name.pointTo(green) }, "INTERNAL_TOPIC_MISSING"},
		{"the outage lasts", func(*stage, *balancer, string) {}, "BROKER_UNREACHABLE"},
	} {
		for _, silence := range []time.Duration{9 * time.Second, time.Minute} {
			t.Run(c.name+" after "+silence.String(), func(t *testing.T) {
				simulate(t, func(t *testing.T, n network) {
					s := n.startStage(t, "staging")
					name := s.insertBalancer(t)
					green, lookups := n.startGreenCluster(t)
					s.serve(t)
					require.Equal(t, exitOK, s.runViaService(t, "lookup", "orders", "--read-only").code)

					require.NoError(t, s.cluster.Change(democluster.State{Crashed: []int32{1, 2, 3}}))
					time.Sleep(silence)
					time.AfterFunc(5*time.Second, func() { c.after(s, name, green) })

					began := time.Now()
					_, body := n.get(t, s.url+"/v1/coordinators/GROUP/orders?readOnly=true&timeout="+timeout.String())
					require.Contains(t, body, c.want)
					require.Zero(t, lookups.Load(), "FindCoordinator must not be sent, because it would create the topic")

					usedItsTime := time.Since(began) > timeout-time.Second
					require.Equal(t, c.want == "BROKER_UNREACHABLE", usedItsTime)
				})
			})
		}
	}
}

func TestReadOnlyLookupFailsFastIfTheBrokerRejectsThePassword(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		stub := n.stub(t, kafkatest.StubConfig{})
		stub.RequireSASL(&kafkatest.SASL{Users: map[string]string{"app": "right"}})

		began := time.Now()
		got := commandLine{
			network: n,
			args:    []string{"lookup", "orders", "--read-only", "--timeout=30s", "--kafka-brokers", stub.Addr()},
			env:     []string{"COORDSVC_KAFKA_SASL_MECHANISM=PLAIN", "COORDSVC_KAFKA_SASL_USERNAME=app", "COORDSVC_KAFKA_SASL_PASSWORD=wrong"},
		}.run(t)

		require.Contains(t, got.err, "SASL_AUTHENTICATION_FAILED")
		require.Less(t, time.Since(began), time.Second)
	})
}

func TestWatchReportsThatNothingListensAtTheBrokerAddress(t *testing.T) {
	t.Parallel()

	simulate(t, func(t *testing.T, n network) {
		got := n.coordsvc(t, "watch", "orders", "--wait=1s", "--kafka-brokers", n.freeAddress(t))
		require.Contains(t, got.out, "nothing is listening")
	})
}
