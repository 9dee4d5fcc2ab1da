package test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	coordsvcv1 "github.com/coordsvc/coordsvc/api/gen/coordsvc/v1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// TestReadinessUnderLoad asks /readyz while callers keep the instance busy. TestCostOfReadiness has the bound on its time.
func TestReadinessUnderLoad(t *testing.T) {
	heavy(t)
	probeUnderLoad(t)
}

// probeUnderLoad checks that every probe and every call succeeds, and returns the 99th percentile of the probes' times.
func probeUnderLoad(t *testing.T) time.Duration {
	t.Helper()
	fake := kafkatest.Fake(t, 3)
	service := serve(t, fake.ListenAddrs())
	service.ready(t)
	client := service.client(t)
	lost := &failures{}
	callers := startLoad(t, 64, 0, func(ctx context.Context, caller int) {
		keys := []string{fmt.Sprintf("group-%d", caller)}
		if caller == 0 { // one that asks for many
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
	t.Logf("readiness under load: median %v, p99 %v, most %v", took[100], took[197], took[199])
	return took[197]
}
