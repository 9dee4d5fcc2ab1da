package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	reflectionv1 "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// bothProtocols returns a map from "gRPC" and "REST" to a function that looks up one key over that protocol.
func bothProtocols(r *runningServer) map[string]func(context.Context, string) error {
	return map[string]func(context.Context, string) error{
		"gRPC": func(ctx context.Context, key string) error {
			resp, err := r.grpc.GetCoordinator(ctx, &coordsvcv1.GetCoordinatorRequest{Key: key})
			if err == nil && resp.GetResult().GetKey() != key {
				err = errors.New("the response has the key of another call")
			}
			return err
		},

		"REST": func(ctx context.Context, key string) error {
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+r.HTTPAddr().String()+"/v1/coordinator?key="+url.QueryEscape(key), nil)
			if err != nil {
				return err
			}

			resp, err := r.http.Do(req)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			body, err := io.ReadAll(resp.Body)
			if err == nil && resp.StatusCode != http.StatusOK {
				err = fmt.Errorf("status %d: %s", resp.StatusCode, body)
			}
			return err
		},
	}
}

func TestShutdownLetsGRPCAndRESTCallsInFlightFinish(t *testing.T) {
	const each = 50
	entered, proceed := make(chan struct{}, 2*each), make(chan struct{})
	svc := &fakeService{get: func(_ context.Context, req *coordsvcv1.GetCoordinatorRequest) (*coordsvcv1.GetCoordinatorResponse, error) {
		entered <- struct{}{}
		<-proceed
		return &coordsvcv1.GetCoordinatorResponse{Result: found(req.GetKey())}, nil
	}}
	r := start(t, svc)

	var calls sync.WaitGroup
	failures := make(chan error, 2*each)
	for name, call := range bothProtocols(r) {
		for i := range each {
			calls.Go(func() {
				if err := call(context.Background(), fmt.Sprint(i)); err != nil {
					failures <- fmt.Errorf("%s: %w", name, err)
				}
			})
		}
	}
	for range 2 * each {
		<-entered
	}

	r.stop()
	require.Eventually(t, func() bool { return !canDial(r.HTTPAddr()) && !canDial(r.GRPCAddr()) }, time.Minute, 5*time.Millisecond,
		"the server must stop accepting connections")
	require.True(t, canDial(r.AdminAddr()), "the admin port must stay open until the calls have finished")
	require.Equal(t, 503, r.doAt(t, r.AdminAddr(), "GET", "/readyz", "").status)
	require.Equal(t, 200, r.doAt(t, r.AdminAddr(), "GET", "/livez", "").status)
	select {
	case err := <-r.stopped:
		t.Fatal("stopped with calls in flight", err)
	default:
	}

	close(proceed)
	calls.Wait()
	close(failures)
	for err := range failures {
		t.Error(err)
	}
	r.waitStopped(t)
	require.False(t, canDial(r.AdminAddr()))
}

func canDial(a net.Addr) bool {
	c, err := net.Dial("tcp", a.String())
	if err != nil {
		return false
	}
	_ = c.Close()
	return true
}

func TestServerIsNotReadyButStillServesDuringTheDrainDelay(t *testing.T) {
	t.Parallel()
	delay := make(chan time.Duration, 1)
	over := make(chan time.Time)
	endDelay := sync.OnceFunc(func() { close(over) })
	defer endDelay()
	r := start(t, &fakeService{}, func(c *Config) {
		c.DrainDelay = time.Hour
		c.after = func(d time.Duration) <-chan time.Time {
			delay <- d
			return over
		}
	})
	h := healthv1.NewHealthClient(r.conn)
	require.Eventually(t, func() bool { return healthOf(t, h) == healthv1.HealthCheckResponse_SERVING }, time.Minute, 5*time.Millisecond)

	// net/http removes "Connection: close" from a response's headers, and sets the Close field instead.
	closesConnection := func() bool {
		resp, err := r.http.Get("http://" + r.HTTPAddr().String() + "/v1/brokers")
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		return resp.Close
	}
	require.False(t, closesConnection())

	r.stop()
	require.Equal(t, time.Hour, <-delay)
	got := r.doAt(t, r.AdminAddr(), "GET", "/readyz", "")
	require.Equal(t, 503, got.status)
	require.Contains(t, string(got.body), "stopping")
	require.Equal(t, healthv1.HealthCheckResponse_NOT_SERVING, healthOf(t, h))
	for name, call := range bothProtocols(r) {
		require.NoError(t, call(t.Context(), "a"), name)
	}
	require.True(t, closesConnection())

	// The server also still accepts new connections.
	raw := exchange(t, r.HTTPAddr(), "GET /v1/brokers HTTP/1.1\r\nHost: x\r\n\r\n")
	require.Equal(t, 200, raw.status)
	endDelay()
	r.waitStopped(t)
}

func healthOf(t *testing.T, h healthv1.HealthClient) healthv1.HealthCheckResponse_ServingStatus {
	t.Helper()
	resp, err := h.Check(t.Context(), &healthv1.HealthCheckRequest{})
	require.NoError(t, err)
	return resp.GetStatus()
}

func TestDrainTimeoutCancelsCallsAndWaitsForThemToReturn(t *testing.T) {
	var inside atomic.Int32
	entered := make(chan struct{}, 2)
	svc := &fakeService{get: func(ctx context.Context, _ *coordsvcv1.GetCoordinatorRequest) (*coordsvcv1.GetCoordinatorResponse, error) {
		inside.Add(1)
		entered <- struct{}{}
		<-ctx.Done()
		time.Sleep(50 * time.Millisecond) // simulates cleanup work
		inside.Add(-1)
		return nil, ctx.Err()
	}}
	r := start(t, svc, func(c *Config) { c.DrainTimeout = 100 * time.Millisecond })

	var calls sync.WaitGroup
	for _, call := range bothProtocols(r) {
		calls.Go(func() {
			if call(context.Background(), "a") == nil {
				t.Error("a call succeeded although the shutdown canceled it")
			}
		})
	}
	<-entered
	<-entered

	r.stop()
	r.waitStopped(t)

	require.Zero(t, inside.Load())
	require.NotContains(t, r.log.String(), "did not return")
	require.Contains(t, r.log.String(), "canceling")
	calls.Wait()
}

func TestShutdownFinishesEvenIfCallsIgnoreCancellation(t *testing.T) {
	t.Parallel()
	entered, release := make(chan struct{}, 2), make(chan struct{})
	svc := &fakeService{get: func(context.Context, *coordsvcv1.GetCoordinatorRequest) (*coordsvcv1.GetCoordinatorResponse, error) {
		entered <- struct{}{}
		<-release
		return nil, errors.New("late")
	}}
	r := start(t, svc, func(c *Config) { c.DrainTimeout = 50 * time.Millisecond })
	var calls sync.WaitGroup
	for _, call := range bothProtocols(r) {
		calls.Go(func() { _ = call(context.Background(), "a") })
	}
	<-entered
	<-entered
	r.stop()
	r.waitStopped(t)
	require.Contains(t, r.log.String(), "canceled calls did not return")
	close(release)
	calls.Wait()
}

// The health service needs no credentials, so without a limit anyone could fill the server's memory with Watch streams.
func TestHealthWatchStreamsAreLimitedPerConnection(t *testing.T) {
	r := start(t, &fakeService{})
	health := healthv1.NewHealthClient(r.conn)
	watch := func(ctx context.Context) error {
		w, err := health.Watch(ctx, &healthv1.HealthCheckRequest{})
		require.NoError(t, err)
		_, err = w.Recv()
		return err
	}
	ctx, end := context.WithCancel(t.Context())
	for range streamsPerConnection {
		require.NoError(t, watch(ctx))
	}
	err := watch(ctx)
	require.Equal(t, codes.Unimplemented, status.Code(err), "any other code would keep the client from making calls")
	require.Equal(t, "TOO_MANY_STREAMS", reasonOf(err))
	_, err = health.Check(t.Context(), &healthv1.HealthCheckRequest{})
	require.NoError(t, err, "a unary Check must not count as a stream")

	reflect := func() error {
		stream, err := reflectionv1.NewServerReflectionClient(r.conn).ServerReflectionInfo(ctx)
		require.NoError(t, err)
		_ = stream.Send(&reflectionv1.ServerReflectionRequest{MessageRequest: &reflectionv1.ServerReflectionRequest_ListServices{}})
		_, err = stream.Recv() // also reports why Send has failed
		return err
	}
	for range streamsPerConnection {
		require.NoError(t, reflect(), "health streams must leave room for reflection")
	}
	require.Equal(t, codes.ResourceExhausted, status.Code(reflect()))

	end()
	require.Eventually(t, func() bool { return watch(t.Context()) == nil }, time.Minute, 10*time.Millisecond, "closed streams must no longer count toward the limit")
}

// Anyone can open a health check and never send its request message. Such calls must not hold memory for long, or delay the
// shutdown. The test runs alone, because the load of other tests would make the server report an overload instead.
func TestClientsCannotTieUpTheServerWithUnfinishedGRPCHealthChecks(t *testing.T) {
	// open begins n checks, and returns a channel that receives the error of each.
	open := func(ctx context.Context, r *runningServer, n int) <-chan error {
		errs := make(chan error, n)
		for range n {
			s, err := r.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true}, healthv1.Health_Check_FullMethodName)
			require.NoError(t, err)
			go func() { errs <- s.RecvMsg(&healthv1.HealthCheckResponse{}) }()
		}
		return errs
	}

	// This server has a long timeout, so that no check expires and makes room for a later one.
	patient := start(t, &fakeService{}, func(c *Config) { c.bodyTimeout = time.Minute })
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	errs := open(ctx, patient, checksPerConnection+3)
	for range 3 {
		require.Equal(t, "TOO_MANY_STREAMS", reasonOf(<-errs))
	}
	cancel()
	for range checksPerConnection {
		require.Equal(t, codes.Canceled, status.Code(<-errs))
	}

	r := start(t, &fakeService{}, func(c *Config) { c.bodyTimeout, c.DrainTimeout = 300*time.Millisecond, 15*time.Second })
	errs = open(t.Context(), r, checksPerConnection)
	for range checksPerConnection {
		require.Equal(t, "REQUEST_TOO_SLOW", reasonOf(<-errs))
	}
	open(t.Context(), r, 1)
	r.stop()
	r.waitStopped(t)
	require.NotContains(t, r.log.String(), "drain timeout")
}

func TestOpenHealthAndReflectionStreamsDoNotDelayShutdown(t *testing.T) {
	r := start(t, &fakeService{}, func(c *Config) { c.DrainTimeout = 15 * time.Second })
	watch, err := healthv1.NewHealthClient(r.conn).Watch(t.Context(), &healthv1.HealthCheckRequest{})
	require.NoError(t, err)
	for { // a new server may report NOT_SERVING before SERVING
		resp, err := watch.Recv()
		require.NoError(t, err)
		if resp.GetStatus() == healthv1.HealthCheckResponse_SERVING {
			break
		}
	}
	reflect, err := reflectionv1.NewServerReflectionClient(r.conn).ServerReflectionInfo(t.Context())
	require.NoError(t, err)
	require.NoError(t, reflect.Send(&reflectionv1.ServerReflectionRequest{MessageRequest: &reflectionv1.ServerReflectionRequest_ListServices{}}))
	list, err := reflect.Recv()
	require.NoError(t, err)
	var names []string
	for _, s := range list.GetListServicesResponse().GetService() {
		names = append(names, s.GetName())
	}
	require.Contains(t, names, "coordsvc.v1.CoordinatorService")
	require.Contains(t, names, "grpc.health.v1.Health")

	r.stop()
	r.waitStopped(t)
	require.NotContains(t, r.log.String(), "canceling")
	_, err = reflect.Recv()
	require.Equal(t, codes.Unavailable, status.Code(err))
	for { // the stream may still deliver NOT_SERVING before it ends
		resp, err := watch.Recv()
		if err != nil {
			break
		}
		require.Equal(t, healthv1.HealthCheckResponse_NOT_SERVING, resp.GetStatus())
	}
}

func TestServerStopsWithAnErrorWhenAListenerFails(t *testing.T) {
	r := start(t, &fakeService{})
	require.NoError(t, r.restListeners[0].Close())
	select {
	case err := <-r.stopped:
		require.ErrorContains(t, err, "serving REST on "+r.HTTPAddr().String())
		r.stopped <- nil
	case <-time.After(10 * time.Second):
		t.Fatal("Run did not return after its listener was closed")
	}
}

func TestManyConcurrentCallsOnOneConnectionAllSucceed(t *testing.T) {
	const callers = 1500 // more than maxConcurrentStreams, so calls over that limit must wait instead of failing
	svc := &fakeService{get: func(_ context.Context, req *coordsvcv1.GetCoordinatorRequest) (*coordsvcv1.GetCoordinatorResponse, error) {
		time.Sleep(10 * time.Millisecond)
		return &coordsvcv1.GetCoordinatorResponse{Result: found(req.GetKey())}, nil
	}}
	r := start(t, svc)
	conn, err := grpc.NewClient(r.GRPCAddr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	defer conn.Close()
	client := coordsvcv1.NewCoordinatorServiceClient(conn)

	var calls sync.WaitGroup
	var failed atomic.Int32
	for i := range callers {
		calls.Go(func() {
			if _, err := client.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: fmt.Sprint(i)}); err != nil {
				failed.Add(1)
			}
		})
	}
	calls.Wait()

	require.Zero(t, failed.Load())
}
