package server

import (
	"context"
	"io"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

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

// isPacedWhenSaturated reports whether the connection of ctx must pause while 500 goroutines are waiting for the only CPU.
func isPacedWhenSaturated(ctx context.Context, pacer *connlimit.Pacer) bool {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var isOver atomic.Bool
	var running sync.WaitGroup
	defer running.Wait()
	defer isOver.Store(true)
	for range 500 {
		running.Go(func() {
			for !isOver.Load() {
				runtime.Gosched()
			}
		})
	}

	before := connlimit.Paused(ctx)
	_, _ = pacer.Tap(ctx, nil)
	return connlimit.Paused(ctx) > before
}

func TestBelowTheLimitOnlyAConnectionWhoseCallsMostlyFailIsPaced(t *testing.T) {
	var latestCall atomic.Pointer[context.Context]
	service := &fakeService{get: func(ctx context.Context, req *coordsvcv1.GetCoordinatorRequest) (*coordsvcv1.GetCoordinatorResponse, error) {
		latestCall.Store(&ctx)
		switch req.GetKey() {
		case "invalid":
			return nil, status.Error(codes.InvalidArgument, "the key is invalid")
		case "late":
			return nil, context.DeadlineExceeded
		default:
			return &coordsvcv1.GetCoordinatorResponse{Result: found(req.GetKey())}, nil
		}
	}}
	ca := kafkatest.NewAuthority(t, "ca")
	r := start(t, service, newTLSDir(t, issue(t, ca, "server", time.Hour)).enableTLS, func(c *Config) { c.MaxCallsInFlight = 2000 })

	overGRPC := func(c *client, key string) {
		_, _ = c.grpc.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: key})
	}
	overHTTP2 := func(c *client, key string) {
		_, _ = c.get(t.Context(), "/v1/coordinators/group/"+key)
	}

	// All connections call the same server, so each row also shows that the rows before it have no effect on it.
	for _, row := range []struct {
		name    string
		call    func(c *client, key string)
		keys    string
		isPaced bool
	}{
		{"gRPC, most calls fail", overGRPC, "invalid orders invalid", true},
		{"gRPC, some calls fail", overGRPC, "orders payments invalid", false},
		{"gRPC, calls are late", overGRPC, "late", false},
		{"HTTP/2, most calls fail", overHTTP2, "invalid orders invalid", true},
		{"HTTP/2, some calls fail", overHTTP2, "orders payments invalid", false},
		{"HTTP/2, calls are late", overHTTP2, "late", false},
		{"HTTP/2, most calls reach no interceptor", overHTTP2, "orders no/route nor/here", true},
	} {
		latestCall.Store(nil)
		c := r.connect(t, ca)
		for key := range strings.FieldsSeq(row.keys) {
			row.call(c, key)
		}

		ctx := latestCall.Load()
		require.NotNil(t, ctx, row.name)
		require.Equal(t, row.isPaced, isPacedWhenSaturated(*ctx, &r.conns.Pacer), row.name)
	}
}

func TestFailuresThatThePacingCanCauseCostNoCredit(t *testing.T) {
	for _, err := range []error{
		status.Error(codes.DeadlineExceeded, "the call has reached its deadline"),
		status.Error(codes.Canceled, "the caller has given up"),
		incomplete(io.ErrUnexpectedEOF),
		overloaded("CALL_RATE", LimitCallsInFlight, 10, "the request was not read in time"),
	} {
		require.Positive(t, creditFor(err), err)
	}

	for _, err := range []error{
		status.Error(codes.Unauthenticated, "the token is revoked"),
		newInFlight(10).errFull,
	} {
		require.Negative(t, creditFor(err), err)
	}
}
