package server

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	reflectionv1 "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// retryable returns an UNAVAILABLE error that tells the client to retry after 20 ms.
func retryable() error {
	return newStatus(codes.Unavailable, "COORDINATOR_NOT_AVAILABLE", "retry", &errdetails.RetryInfo{RetryDelay: durationpb.New(20 * time.Millisecond)}).Err()
}

// A gRPC client retries a failed call only if the response is "Trailers-Only", which means that it consists of a single
// HEADERS frame. net/http presents a Trailers-Only response as headers without trailers.
func TestGRPCErrorsAreSentAsTrailersOnlyResponses(t *testing.T) {
	t.Parallel()
	const (
		find    = coordsvcv1.CoordinatorService_FindCoordinators_FullMethodName
		get     = coordsvcv1.CoordinatorService_GetCoordinator_FullMethodName
		reflect = reflectionv1.ServerReflection_ServerReflectionInfo_FullMethodName
	)
	svc := &fakeService{get: func(_ context.Context, request *coordsvcv1.GetCoordinatorRequest) (*coordsvcv1.GetCoordinatorResponse, error) {
		switch request.GetKey() {
		case "retry":
			return nil, retryable()
		case "panic":
			panic("on purpose")
		case "no status":
			return nil, errors.New("on purpose")
		case "not UTF-8":
			return nil, newStatus(codes.Unknown, "KAFKA_999", "the broker says \xff").Err()
		}
		return &coordsvcv1.GetCoordinatorResponse{Result: found(request.GetKey())}, nil
	}}
	message := func(m proto.Message) []byte { return frameOf(0, must(proto.Marshal(m))) }
	policy := testenv.File(t, "policy.yaml", "rules:\n  - callers: ['token:ci']\n    key-types: [GROUP]\n    prefixes: ['']\n")
	r := start(t, svc, withTokenAuth(t), func(c *Config) {
		c.Auth.PolicyFile, c.MaxMessageBytes, c.MaxKeys = policy, 4096, 10
	})
	hasty := start(t, svc, func(c *Config) { c.bodyTimeout = 300 * time.Millisecond })
	full := start(t, svc, func(c *Config) { c.MaxCallsInFlight = 1 })
	require.NoError(t, full.inFlight.enter())
	defer full.inFlight.leave()

	for _, c := range []struct {
		name     string
		server   *runningServer
		method   string
		token    string
		body     io.Reader
		status   string
		pushback string
	}{
		{"retryable", r, get, ciToken, bytes.NewReader(message(&coordsvcv1.GetCoordinatorRequest{Key: "retry"})), "14", "20"},
		{"panic", r, get, ciToken, bytes.NewReader(message(&coordsvcv1.GetCoordinatorRequest{Key: "panic"})), "13", ""},
		{"error without a status", r, get, ciToken, bytes.NewReader(message(&coordsvcv1.GetCoordinatorRequest{Key: "no status"})), "13", ""},
		{"not UTF-8", r, get, ciToken, bytes.NewReader(message(&coordsvcv1.GetCoordinatorRequest{Key: "not UTF-8"})), "2", ""},
		{"no token", r, get, "", http.NoBody, "16", ""},
		{"denied", r, get, ciToken, bytes.NewReader(message(&coordsvcv1.GetCoordinatorRequest{KeyType: coordsvcv1.KeyType_TRANSACTION})), "7", ""},
		{"too large", r, find, ciToken, bytes.NewReader(frameOf(0, make([]byte, 5000))), "8", ""},
		{"too many keys", r, find, ciToken, bytes.NewReader(message(&coordsvcv1.FindCoordinatorsRequest{Keys: make([]string, 11)})), "3", ""},
		{"malformed", r, find, ciToken, bytes.NewReader(frameOf(0, []byte("\x0a\xff"))), "3", ""},
		{"incomplete", r, find, ciToken, strings.NewReader("\x00"), "3", ""},
		{"too slow", hasty, find, "", neverEnding(t), "4", ""},
		{"overloaded", full, get, "", http.NoBody, "8", "1000"},
		{"unknown method", r, "/coordsvc.v1.CoordinatorService/Nothing", ciToken, http.NoBody, "12", ""},
		{"stream without a token", r, reflect, "", http.NoBody, "16", ""},
		{"health check of an unknown service", r, healthv1.Health_Check_FullMethodName, "", bytes.NewReader(message(&healthv1.HealthCheckRequest{Service: "x"})), "5", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			transport := &http.Transport{Protocols: new(http.Protocols)}
			transport.Protocols.SetUnencryptedHTTP2(true)
			defer transport.CloseIdleConnections()
			request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+c.server.GRPCAddr().String()+c.method, c.body)
			require.NoError(t, err)
			request.Header.Set("Content-Type", "application/grpc")
			request.Header.Set("Te", "trailers")
			request.Header.Set("X-Request-Id", "abc")
			if c.token != "" {
				request.Header.Set("Authorization", "Bearer "+c.token)
			}
			response, err := transport.RoundTrip(request)
			require.NoError(t, err)
			body, err := io.ReadAll(response.Body)
			require.NoError(t, err)
			require.NoError(t, response.Body.Close())
			require.Equal(t, c.status, response.Header.Get("Grpc-Status"), "%v", response)
			require.Empty(t, response.Trailer, "the response must end with its first frame")
			require.Empty(t, body)
			require.Equal(t, c.pushback, response.Header.Get("Grpc-Retry-Pushback-Ms"))
			if c.name != "unknown method" { // grpc-go rejects an unknown method before the interceptors run
				require.Equal(t, []string{"abc"}, response.Header.Values("X-Request-Id"))
			}
		})
	}
}

// neverEnding returns a request body that sends nothing and stays open until the test ends.
func neverEnding(t *testing.T) io.Reader {
	body, end := io.Pipe()
	t.Cleanup(func() { _ = end.Close() })
	return body
}

// failingTwice returns a service and a counter of its GetCoordinator calls. The first two fail with a retriable error.
func failingTwice() (svc *fakeService, calls *atomic.Int32) {
	calls = new(atomic.Int32)
	return &fakeService{get: func(_ context.Context, request *coordsvcv1.GetCoordinatorRequest) (*coordsvcv1.GetCoordinatorResponse, error) {
		if calls.Add(1) <= 2 {
			return nil, retryable()
		}
		return &coordsvcv1.GetCoordinatorResponse{Result: found(request.GetKey())}, nil
	}}, calls
}

// retryPolicy returns the gRPC service config (JSON) with the retry policy that docs/grpc.md recommends to clients.
func retryPolicy(t *testing.T) string {
	page, err := os.ReadFile("../../docs/grpc.md")
	require.NoError(t, err)
	policy := regexp.MustCompile(`\{"methodConfig".*`).FindString(string(page))
	require.NotEmpty(t, policy)
	return policy
}

// TestClientsRetry checks that Go and Python gRPC clients retry failed calls if they use the retry policy from docs/grpc.md.
func TestClientsRetry(t *testing.T) {
	t.Run("Go", func(t *testing.T) {
		svc, calls := failingTwice()
		r := start(t, svc)
		conn, err := grpc.NewClient(r.GRPCAddr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultServiceConfig(retryPolicy(t)))
		require.NoError(t, err)
		defer conn.Close()

		// The service config enables health checks, and a new server reports NOT_SERVING for a moment. Without
		// WaitForReady, the client could waste one of its three attempts during that time.
		_, err = coordsvcv1.NewCoordinatorServiceClient(conn).GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: "orders"}, grpc.WaitForReady(true))
		require.NoError(t, err)
		require.EqualValues(t, 3, calls.Load())
	})

	t.Run("Python", func(t *testing.T) {
		python := os.Getenv("COORDSVC_TEST_PYTHON")
		if python == "" {
			t.Skip("needs a Python with grpcio: make test-grpc-python")
		}

		svc, calls := failingTwice()
		r := start(t, svc)
		out, err := exec.CommandContext(t.Context(), python, filepath.Join("testdata", "retry.py"), r.GRPCAddr().String(), retryPolicy(t)).CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Contains(t, string(out), "kafka-2.example")
		require.EqualValues(t, 3, calls.Load())
	})
}

func TestPushbackAllowsOnlyARetryThatHasTimeToFinish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for left, want := range map[time.Duration]string{
			-time.Second:            "-1",
			100 * time.Millisecond:  "-1",
			1100 * time.Millisecond: "-1", // the retry would start in time
			1500 * time.Millisecond: "1000",
			time.Hour:               "1000",
		} {
			ctx, cancel := context.WithTimeout(t.Context(), left)
			require.Equal(t, want, pushback(ctx, time.Second), "%v before the deadline", left)
			cancel()
		}
		require.Equal(t, "1000", pushback(t.Context(), time.Second), "without a deadline")
	})
}

func TestClientGetsTheReasonUnlessItHasTimeToRetry(t *testing.T) {
	t.Parallel()
	svc, calls := failingTwice()
	svc.find = func(context.Context, *coordsvcv1.FindCoordinatorsRequest) (*coordsvcv1.FindCoordinatorsResponse, error) {
		return nil, newStatus(codes.Unavailable, "COORDINATOR_NOT_AVAILABLE", "retry", &errdetails.RetryInfo{RetryDelay: durationpb.New(time.Hour)}).Err()
	}
	r := start(t, svc)
	conn, err := grpc.NewClient(r.GRPCAddr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultServiceConfig(retryPolicy(t)))
	require.NoError(t, err)
	defer conn.Close()
	client := coordsvcv1.NewCoordinatorServiceClient(conn)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()

	var trailer metadata.MD
	_, err = client.FindCoordinators(ctx, &coordsvcv1.FindCoordinatorsRequest{Keys: []string{"orders"}}, grpc.WaitForReady(true), grpc.Trailer(&trailer))
	require.Equal(t, "COORDINATOR_NOT_AVAILABLE", reasonOf(err))
	require.Equal(t, []string{"-1"}, trailer.Get("grpc-retry-pushback-ms"))

	_, err = client.GetCoordinator(ctx, &coordsvcv1.GetCoordinatorRequest{Key: "orders"}, grpc.WaitForReady(true))
	require.NoError(t, err)
	require.EqualValues(t, 3, calls.Load())

	overREST := r.do(t, "GET", "/v1/coordinators?keys=orders", "", "Grpc-Timeout", "30S")
	require.Equal(t, "3600", overREST.header.Get("Retry-After"), "a REST caller decides for itself whether to wait")
}
