package test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// This test checks that /readyz succeeds while callers keep coordsvc busy.
func TestReadinessProbeSucceedsUnderLoad(t *testing.T) {
	heavy(t)
	probeUnderLoad(t)
}

// BenchmarkReadinessProbeUnderLoad reports how quickly /readyz responds. The kubelet waits only one second for a readiness
// probe, so a slow response would take a healthy instance out of service.
func BenchmarkReadinessProbeUnderLoad(b *testing.B) {
	for b.Loop() {
		b.ReportMetric(probeUnderLoad(b).Seconds()*1000, "p99-ms")
	}
}

// probeUnderLoad requests /readyz 200 times while 64 callers look up keys, and checks that every request succeeds. It
// returns the 99th percentile of the latency of /readyz.
func probeUnderLoad(t testing.TB) time.Duration {
	t.Helper()
	fake := kafkatest.Fake(t, 3)
	service := serve(t, fake.ListenAddrs())
	service.ready(t)
	client := service.client(t)

	lost := &failures{}
	callers := startLoad(t, 64, 0, func(ctx context.Context, caller int) {
		keys := []string{fmt.Sprintf("group-%d", caller)}
		if caller == 0 { // one caller looks up many keys at once
			keys = kafkatest.WellFormedKeys(0, "many", 2_000)
		}
		if _, err := client.FindCoordinators(ctx, &coordsvcv1.FindCoordinatorsRequest{Keys: keys}); err != nil {
			lost.add("%v", err)
		}
	})

	probes := &http.Client{Transport: &http.Transport{}}
	t.Cleanup(probes.CloseIdleConnections)
	var took []time.Duration
	for range 200 {
		began := time.Now()
		resp, err := probes.Get("http://" + service.addresses["admin"] + "/readyz")
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, http.StatusOK, resp.StatusCode)
		took = append(took, time.Since(began))
		time.Sleep(5 * time.Millisecond)
	}

	callers.stop()
	lost.report(t)
	slices.Sort(took)
	t.Logf("readiness under load: median %v, p99 %v, max %v", took[100], took[197], took[199])
	return took[197]
}
