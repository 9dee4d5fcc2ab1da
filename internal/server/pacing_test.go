package server

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/server/connlimit"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func TestStuckCallsSlowDownAConnectionButStuckHealthChecksDoNot(t *testing.T) {
	for method, slowsDown := range map[string]bool{
		coordsvcv1.CoordinatorService_GetCoordinator_FullMethodName: true,
		healthv1.Health_Check_FullMethodName:                        false,
	} {
		synctest.Test(t, func(t *testing.T) {
			pacer := &connlimit.Pacer{MaxCalls: 1}
			pauses := func() bool {
				synctest.Wait()
				began := time.Now()
				_, err := pacer.Tap(t.Context(), nil)
				require.NoError(t, err)
				return time.Since(began) > 0
			}

			release := make(chan struct{})
			stuck := func(context.Context, any) (any, error) { return <-release, nil }
			info := &grpc.UnaryServerInfo{FullMethod: method}
			for range 500 {
				go func() { _, _ = pacing(pacer).unaryStep(t.Context(), nil, info, stuck) }()
			}
			require.Equal(t, slowsDown, pauses(), method)

			close(release)
			require.False(t, pauses(), "the pauses must end with the calls")
		})
	}
}

func TestLateRequestIsTheClientsFaultOnlyIfItsConnectionWasNotPaced(t *testing.T) {
	ca := kafkatest.NewAuthority(t, "ca")
	r := start(t, &fakeService{}, newTLSDir(t, issue(t, ca, "server", time.Hour)).enableTLS, func(c *Config) {
		c.MaxCallsInFlight = 10
		c.bodyTimeout = 250 * time.Millisecond
	})

	// Each function begins a call whose request never arrives, and returns the server's error.
	overGRPC := func(c *client) string {
		stream, err := c.conn.NewStream(t.Context(), &grpc.StreamDesc{ClientStreams: true}, coordsvcv1.CoordinatorService_FindCoordinators_FullMethodName)
		require.NoError(t, err)
		return reasonOf(stream.RecvMsg(new(coordsvcv1.FindCoordinatorsResponse)))
	}
	overHTTP2 := func(c *client) string {
		body, _ := io.Pipe()
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, c.rest+"/v1/coordinators:find", body)
		require.NoError(t, err)
		request.Header.Set("Content-Type", asJSON)
		resp, err := c.http.Do(request)
		require.NoError(t, err)
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		return string(text)
	}

	// Further calls keep the client's connections reading.
	c := r.connect(t, ca)
	otherCalls := func() {
		_, _ = c.grpc.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: "orders"})
		_, _ = c.get(t.Context(), "/v1/brokers")
	}
	otherCalls()
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	var calling sync.WaitGroup
	defer calling.Wait()
	defer stop()
	calling.Go(func() {
		for ctx.Err() == nil {
			otherCalls()
		}
	})

	// On a slow machine, the other calls may lag behind a change of the load, so the first try may see the old state.
	await := func(stall func(*client) string, reason string) {
		for !strings.Contains(stall(c), reason) {
			require.NoError(t, ctx.Err(), "no call failed with %s", reason)
		}
	}
	const stuckCalls = 1000
	for _, stall := range []func(*client) string{overGRPC, overHTTP2} {
		for range stuckCalls {
			r.conns.Pacer.Begin()
		}
		await(stall, "OVERLOADED")

		for range stuckCalls {
			r.conns.Pacer.End()
		}
		await(stall, "REQUEST_TOO_SLOW")
	}
}
