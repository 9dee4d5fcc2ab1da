//go:build linux

package test

import (
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
)

var stormTime = flag.Duration("storm", 15*time.Second, "how long each storm of BenchmarkMemoryInAStormOfRetries lasts")

// stormToken is as long as a JWT.
var stormToken = strings.Repeat("example", 150)

type stormClient struct {
	// call makes one lookup, and returns how it has ended.
	call  func(ctx context.Context) codes.Code
	close func()
}

// A stormProtocol describes the clients of a storm. Each client has callsPerClient calls at once.
type stormProtocol struct {
	name           string
	hasTLS         bool
	callsPerClient int
	connect        func(b *testing.B, service *process, secure *tls.Config) stormClient
}

// A stormSetup says why the clients of a storm repeat their calls, and how much memory the service's container has.
type stormSetup struct {
	cause     string
	memoryMiB int
}

var stormSetups = []stormSetup{
	{"healthy", chartMemoryMiB},
	{"silent", chartMemoryMiB},
	{"revoked-token", chartMemoryMiB},
	{"revoked-token", 256}, // many users have this limit, and callers without a valid token must not exceed it
}

// BenchmarkMemoryInAStormOfRetries reports the peak memory of a service while clients repeat their calls at once. The peak
// should stay below the memory limit in the name of the row. The benchmark also reports how the calls have ended, because
// callers must learn of the overload.
func BenchmarkMemoryInAStormOfRetries(b *testing.B) {
	for _, protocol := range []stormProtocol{
		{"gRPC", false, 1000, connectChannel},
		{"HTTP2", true, 1000, connectHTTP2},
		{"HTTP1", false, 25, connectHTTP1}, // each call needs a connection, so file descriptors limit the calls
	} {
		for _, setup := range stormSetups {
			for _, clients := range []int{32, 320} {
				name := fmt.Sprintf("%s/%s/%d/%dMiB", protocol.name, setup.cause, clients, setup.memoryMiB)
				b.Run(name, func(b *testing.B) {
					for b.Loop() {
						storm(b, protocol, setup, clients)
					}
				})
			}
		}
	}
}

func storm(b *testing.B, protocol stormProtocol, setup stormSetup, clients int) {
	kafka := kafkatest.NewStub(b, kafkatest.StubConfig{})
	accepted := stormToken
	switch setup.cause {
	case "silent":
		kafka.On(kafkawire.APIKeyFindCoordinator, func(*kafkatest.Request) {})
	case "revoked-token":
		accepted += "-renewed"
	}
	tokens := testenv.File(b, "tokens", "storm:"+accepted)
	service, secure := serveInContainer(b, setup.memoryMiB, protocol.hasTLS, kafka, "--auth-token-file", tokens)
	lowerPriority(b, service)

	var all []stormClient
	for range clients {
		all = append(all, protocol.connect(b, service, secure))
	}

	ctx, cancel := context.WithTimeout(b.Context(), *stormTime)
	defer cancel()
	var ended [codes.Unauthenticated + 1]atomic.Int64
	var calling sync.WaitGroup
	for _, c := range all {
		for range protocol.callsPerClient {
			calling.Go(func() {
				for ctx.Err() == nil {
					ended[c.call(ctx)].Add(1)
				}
			})
		}
	}
	calling.Wait()

	// The clients go away, but the service may not have read all of their calls yet.
	for _, c := range all {
		c.close()
	}
	require.Eventually(b, func() bool {
		files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", service.cmd.Process.Pid))
		return err == nil && len(files) < 32
	}, 3*time.Minute, 100*time.Millisecond)

	reportPeak(b, service.peakRSS(b))
	b.ReportMetric(float64(ended[codes.OK].Load()), "answered")
	b.ReportMetric(float64(ended[codes.ResourceExhausted].Load()+ended[codes.Unauthenticated].Load()), "refused")
	b.ReportMetric(float64(ended[codes.DeadlineExceeded].Load()+ended[codes.Unavailable].Load()), "late") // includes the last round
}

// lowerPriority gives the service less CPU time than its callers, as in a Pod. On Linux, each thread has its own priority.
func lowerPriority(b *testing.B, service *process) {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", service.cmd.Process.Pid))
	require.NoError(b, err)
	for _, thread := range threads {
		id, err := strconv.Atoi(thread.Name())
		require.NoError(b, err)
		require.NoError(b, syscall.Setpriority(syscall.PRIO_PROCESS, id, 10))
	}
}

func connectChannel(b *testing.B, service *process, _ *tls.Config) stormClient {
	conn, err := grpc.NewClient(service.addresses["gRPC"], grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(b, err)

	call := func(ctx context.Context) codes.Code {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+stormToken)
		_, err := coordsvcv1.NewCoordinatorServiceClient(conn).GetCoordinator(ctx, &coordsvcv1.GetCoordinatorRequest{Key: "orders"})
		return status.Code(err)
	}
	conn.Connect()
	return stormClient{call, func() { conn.Close() }}
}

func connectHTTP2(b *testing.B, service *process, secure *tls.Config) stormClient {
	transport := &http.Transport{TLSClientConfig: secure.Clone(), ForceAttemptHTTP2: true}
	conn, err := transport.NewClientConn(b.Context(), "https", service.addresses["REST"])
	require.NoError(b, err)

	// Until the first response, the client doesn't know how many calls the connection can carry.
	request, err := http.NewRequestWithContext(b.Context(), http.MethodOptions, "https://"+service.addresses["REST"], http.NoBody)
	require.NoError(b, err)
	resp, err := conn.RoundTrip(request)
	require.NoError(b, err)
	require.NoError(b, resp.Body.Close())
	return stormClient{restCall(conn, "https://"+service.addresses["REST"]), func() { conn.Close() }}
}

func connectHTTP1(_ *testing.B, service *process, _ *tls.Config) stormClient {
	transport := &http.Transport{MaxIdleConnsPerHost: 1000}
	return stormClient{restCall(transport, "http://"+service.addresses["REST"]), transport.CloseIdleConnections}
}

func restCall(client http.RoundTripper, root string) func(context.Context) codes.Code {
	return func(ctx context.Context) codes.Code {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, root+"/v1/coordinators:find", strings.NewReader(`{"keys":["orders"]}`))
		if err != nil {
			return codes.Internal
		}
		request.Header = http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + stormToken}}
		resp, err := client.RoundTrip(request)
		if err != nil {
			return codes.Unavailable
		}
		defer resp.Body.Close()
		_, _ = io.Copy(io.Discard, resp.Body)
		return codeOf(resp.StatusCode)
	}
}
