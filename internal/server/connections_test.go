package server

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// These repeat the constants of package connlimit.
const (
	largeRequestBytes = 4 << 10
	longHeaderBytes   = 16 << 10
	lingerSilence     = time.Second
)

// A limitedServer is a running server with a small limit on connections.
type limitedServer struct {
	*runningServer
	secure *tls.Config             // nil without TLS
	dials  atomic.Int64            // the connections that its clients have opened
	wrap   func(net.Conn) net.Conn // changes the clients' sockets; may be nil
}

// A transport is one way to call the server.
type transport struct {
	name           string
	isGRPC, hasTLS bool
}

var transports = []transport{
	{name: "REST"},
	{name: "REST over HTTP2", hasTLS: true},
	{name: "gRPC", isGRPC: true},
	{name: "gRPC with TLS", isGRPC: true, hasTLS: true},
}

func forEachTransport(t *testing.T, test func(*testing.T, transport)) {
	t.Parallel()
	for _, via := range transports {
		t.Run(via.name, func(t *testing.T) {
			t.Parallel()
			test(t, via)
		})
	}
}

func startLimited(t *testing.T, svc *fakeService, limit int, via transport) *limitedServer {
	t.Helper()
	s := &limitedServer{}
	changes := []func(*Config){func(c *Config) { c.maxConnections = limit }}
	if via.hasTLS {
		ca := kafkatest.NewAuthority(t, "ca")
		changes = append(changes, newTLSDir(t, issue(t, ca, "server", time.Hour)).enableTLS)
		s.secure = &tls.Config{RootCAs: ca.Pool(), MinVersion: tls.VersionTLS12}
	}
	s.runningServer = start(t, svc, changes...)
	return s
}

func (s *limitedServer) count() int {
	open, _, _ := s.conns.Counts()
	return open
}

func (s *limitedServer) dial(ctx context.Context, address string) (net.Conn, error) {
	s.dials.Add(1)
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err == nil && s.wrap != nil {
		return s.wrap(socket), nil
	}
	return socket, err
}

func (s *limitedServer) newChannel(t *testing.T, options ...grpc.DialOption) *grpc.ClientConn {
	creds := insecure.NewCredentials()
	if s.secure != nil {
		creds = credentials.NewTLS(s.secure)
	}
	options = append(options, grpc.WithTransportCredentials(creds), grpc.WithContextDialer(s.dial))
	channel, err := grpc.NewClient(s.GRPCAddr().String(), options...)
	assert.NoError(t, err)
	t.Cleanup(func() { channel.Close() })
	return channel
}

// newCaller returns a function that looks up a key on a connection of its own, and a function that closes that connection.
func (s *limitedServer) newCaller(t *testing.T, via transport) (lookUp func(key string) error, hangUp func()) {
	if via.isGRPC {
		channel := s.newChannel(t)
		lookUp = func(key string) error {
			_, err := coordsvcv1.NewCoordinatorServiceClient(channel).GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: key})
			return err
		}
		return lookUp, func() { channel.Close() }
	}

	c := &client{rest: "http://" + s.HTTPAddr().String()}
	if via.hasTLS {
		c.rest = "https://" + s.HTTPAddr().String()
	}
	c.http = &http.Client{Transport: &http.Transport{
		TLSClientConfig:   s.secure.Clone(),
		ForceAttemptHTTP2: true,
		DialContext:       func(ctx context.Context, _, address string) (net.Conn, error) { return s.dial(ctx, address) },
	}}
	t.Cleanup(c.http.CloseIdleConnections)
	lookUp = func(key string) error {
		got, err := c.get(t.Context(), "/v1/coordinator?key="+key)
		if err == nil && got.status != http.StatusOK {
			return fmt.Errorf("status %d", got.status)
		}
		return err
	}
	return lookUp, c.http.CloseIdleConnections
}

// leak makes one call with a new client, which stays open until the test ends.
func (s *limitedServer) leak(t *testing.T, via transport) {
	lookUp, _ := s.newCaller(t, via)
	assert.NoError(t, lookUp("leaked"))
}

func (s *limitedServer) requireProbePasses(t *testing.T) {
	t.Helper()
	require.Equal(t, http.StatusOK, s.doAt(t, s.AdminAddr(), http.MethodGet, "/readyz", "", "Connection", "close").status)
}

func TestALeakStaysWithinTheLimitAndCostsNoCall(t *testing.T) {
	forEachTransport(t, func(t *testing.T, via transport) {
		const limit = 12
		const callers = 3
		svc := &fakeService{}
		inside := make(chan struct{})
		leaked := make(chan struct{})
		svc.get = func(_ context.Context, req *coordsvcv1.GetCoordinatorRequest) (*coordsvcv1.GetCoordinatorResponse, error) {
			if req.GetKey() == "slow" {
				close(inside)
				<-leaked
			}
			return &coordsvcv1.GetCoordinatorResponse{Result: found(req.GetKey())}, nil
		}
		s := startLimited(t, svc, limit, via)
		slowLookUp, _ := s.newCaller(t, via)
		slow := make(chan error, 1)
		go func() { slow <- slowLookUp("slow") }()
		<-inside

		var leaking sync.WaitGroup
		for range callers {
			leaking.Go(func() {
				for range limit {
					s.leak(t, via)
				}
			})
		}
		leaking.Wait()
		close(leaked)

		require.NoError(t, <-slow)
		require.EqualValues(t, 1+callers*limit, s.dials.Load(), "no client had to try again")
		require.Equal(t, limit, s.count())
		s.requireProbePasses(t)
		require.Equal(t, 1, strings.Count(s.log.String(), "too many connections"))
	})
}

func TestCallersThatCloseTheirConnectionsNeverReachTheLimit(t *testing.T) {
	forEachTransport(t, func(t *testing.T, via transport) {
		s := startLimited(t, &fakeService{}, 2, via)
		for range 4 {
			lookUp, hangUp := s.newCaller(t, via)
			require.NoError(t, lookUp("a"))
			require.Equal(t, 1, s.count())
			eventually(t, func() bool {
				hangUp()
				return s.count() == 0
			})
		}
		require.NotContains(t, s.log.String(), "too many connections")
	})
}

func TestTheAdminPortSharesTheLimit(t *testing.T) {
	t.Parallel()
	s := startLimited(t, &fakeService{}, 1, transport{})
	probe, err := s.dial(t.Context(), s.AdminAddr().String())
	require.NoError(t, err)
	defer probe.Close()
	require.Equal(t, http.StatusOK, sendRaw(t, probe, "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n").status)

	s.leak(t, transport{})
	_, err = probe.Read(make([]byte, 1))
	require.ErrorIs(t, err, io.EOF)

	s.requireProbePasses(t)
	eventually(t, func() bool { return s.count() <= 1 })
}

func TestOnlyALargeRequestOverTLSMakesAConnectionCountTwice(t *testing.T) {
	forEachTransport(t, func(t *testing.T, via transport) {
		s := startLimited(t, &fakeService{}, 10, via)
		lookUp, _ := s.newCaller(t, via)
		require.NoError(t, lookUp("a"))
		require.Equal(t, 1, s.count())

		require.NoError(t, lookUp(strings.Repeat("a", largeRequestBytes+1)))
		eventually(t, func() bool { return via.hasTLS == (s.count() == 2) })
	})
}

func TestALargeTokenOverTLSMakesAConnectionCountTwice(t *testing.T) {
	t.Parallel()
	token := "Bearer " + strings.Repeat("X", largeRequestBytes) // HTTP/2 doesn't compress this letter
	s := startLimited(t, &fakeService{}, 10, transport{hasTLS: true})

	ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", token)
	_, err := healthv1.NewHealthClient(s.newChannel(t)).Watch(ctx, &healthv1.HealthCheckRequest{})
	require.NoError(t, err)
	eventually(t, func() bool { return s.count() == 2 })

	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+s.HTTPAddr().String()+"/v1/coordinator?key=a", nil)
	require.NoError(t, err)
	req.Header.Set("Authorization", token)
	rest := &http.Client{Transport: &http.Transport{TLSClientConfig: s.secure.Clone()}}
	defer rest.CloseIdleConnections()
	resp, err := rest.Do(req)
	require.NoError(t, err)
	defer resp.Body.Close()
	eventually(t, func() bool { return s.count() == 4 })
}

func TestALongURLEndsAnHTTP1Connection(t *testing.T) {
	t.Parallel()
	s := startLimited(t, &fakeService{}, 10, transport{})
	lookUp, _ := s.newCaller(t, transport{})
	for range 2 {
		require.NoError(t, lookUp(strings.Repeat("a", longHeaderBytes/2)))
	}
	require.EqualValues(t, 1, s.dials.Load())

	require.NoError(t, lookUp(strings.Repeat("a", longHeaderBytes)))

	eventually(t, func() bool { return s.count() == 0 })
}

// Closing an HTTP/2 connection would fail the calls of other clients that share it.
func TestLongHeadersMakeAnHTTP2ConnectionCountSeveralTimes(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("X", 3*longHeaderBytes) // HTTP/2 doesn't compress this letter

	rest := startLimited(t, &fakeService{}, 10, transport{hasTLS: true})
	lookUp, _ := rest.newCaller(t, transport{hasTLS: true})
	for range 2 {
		require.NoError(t, lookUp(long))
	}
	require.EqualValues(t, 1, rest.dials.Load())
	eventually(t, func() bool { return rest.count() == 4 })

	plain := startLimited(t, &fakeService{}, 10, transport{})
	channel := plain.newChannel(t)
	ctx := metadata.AppendToOutgoingContext(t.Context(), "baggage", long)
	_, err := healthv1.NewHealthClient(channel).Check(ctx, &healthv1.HealthCheckRequest{})
	require.NoError(t, err)
	require.Equal(t, 4, plain.count())
	channel.Close()
	eventually(t, func() bool { return plain.count() == 0 })
}

func TestFailedHandshakesTakeNoConnectionsPlace(t *testing.T) {
	forEachTransport(t, func(t *testing.T, via transport) {
		s := startLimited(t, &fakeService{}, 3, via)
		lookUp, _ := s.newCaller(t, via)
		require.NoError(t, lookUp("a"))

		port := s.HTTPAddr()
		if via.isGRPC {
			port = s.GRPCAddr()
		}
		for range 6 {
			scanner, err := net.Dial("tcp", port.String())
			require.NoError(t, err)
			_, err = io.WriteString(scanner, "this is neither TLS nor HTTP\r\n\r\n")
			require.NoError(t, err)
			_, _ = io.Copy(io.Discard, scanner) // returns when the server has closed the connection
			require.NoError(t, scanner.Close())
		}

		require.NoError(t, lookUp("a"))
		require.EqualValues(t, 1, s.dials.Load())
		require.NotContains(t, s.log.String(), "too many connections")
	})
}

func TestConnectionsThatStaySilentGiveWayToCallers(t *testing.T) {
	forEachTransport(t, func(t *testing.T, via transport) {
		const limit = 4
		s := startLimited(t, &fakeService{}, limit, via)
		for range limit {
			silent, err := net.Dial("tcp", s.GRPCAddr().String())
			require.NoError(t, err)
			t.Cleanup(func() { silent.Close() })
		}
		eventually(t, func() bool { return s.count() == limit })

		s.leak(t, via)
		require.EqualValues(t, 1, s.dials.Load())
	})
}

func TestChannelsThatReconnectAreRefusedWhileRESTAndProbesWork(t *testing.T) {
	t.Parallel()
	const limit = 4
	s := startLimited(t, &fakeService{}, limit, transport{})
	eventually(t, func() bool {
		got, err := s.health.Check(t.Context(), &healthv1.HealthCheckRequest{})
		return err == nil && got.GetStatus() == healthv1.HealthCheckResponse_SERVING
	})

	var channels []*grpc.ClientConn
	for range limit + 1 {
		channel := s.newChannel(t, grpc.WithDefaultServiceConfig(retryPolicy(t)))
		channels = append(channels, channel)
		_, err := coordsvcv1.NewCoordinatorServiceClient(channel).GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: "a"})
		require.NoError(t, err)
	}

	eventually(t, func() bool {
		return slices.ContainsFunc(channels, func(c *grpc.ClientConn) bool { return c.GetState() == connectivity.TransientFailure })
	})
	s.leak(t, transport{})
	s.requireProbePasses(t)
}

// A stallingSocket stops reading once it has read 32 KiB, until resume is closed.
type stallingSocket struct {
	net.Conn
	read   int
	stall  func()
	resume chan struct{}
}

func (s *stallingSocket) Read(p []byte) (int, error) {
	if s.read > 32<<10 {
		s.stall()
		<-s.resume
	}
	n, err := s.Conn.Read(p)
	s.read += n
	return n, err
}

func TestAResponseThatIsReadSlowlySurvivesALeak(t *testing.T) {
	forEachTransport(t, func(t *testing.T, via transport) {
		svc := &fakeService{get: func(_ context.Context, req *coordsvcv1.GetCoordinatorRequest) (*coordsvcv1.GetCoordinatorResponse, error) {
			if req.GetKey() == "large" {
				return &coordsvcv1.GetCoordinatorResponse{Result: found(strings.Repeat("k", 3<<20))}, nil
			}
			return &coordsvcv1.GetCoordinatorResponse{Result: found(req.GetKey())}, nil
		}}
		s := startLimited(t, svc, 2, via)
		stalled := make(chan struct{})
		resume := make(chan struct{})
		s.wrap = func(socket net.Conn) net.Conn {
			return &stallingSocket{Conn: socket, stall: sync.OnceFunc(func() { close(stalled) }), resume: resume}
		}
		lookUp, _ := s.newCaller(t, via)
		result := make(chan error, 1)
		go func() { result <- lookUp("large") }()
		<-stalled

		for range 3 {
			s.leak(t, via)
		}
		close(resume)
		require.NoError(t, <-result)
	})
}

func TestAConnectionThatWaitsForRoomDoesNotDelayTheShutdown(t *testing.T) {
	forEachTransport(t, func(t *testing.T, via transport) {
		svc, inside, open := blockingService(t)
		s := startLimited(t, svc, 1, via)
		results := make(chan error, 2)
		first, _ := s.newCaller(t, via)
		go func() { results <- first("running") }()
		<-inside
		second, _ := s.newCaller(t, via)
		go func() { results <- second("waiting") }()
		eventually(t, func() bool { return strings.Contains(s.log.String(), "all connections are in use") })

		s.stop()
		require.Error(t, <-results, "the waiting connection is closed while the call in flight is still running")
		open()
		require.NoError(t, <-results)
		s.waitStopped(t)
	})
}

func TestConnectionLimitUsesAMemoryLimitThatWasSetAfterTheStart(t *testing.T) {
	const memory = 1500 << 10
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(memory))

	s, err := New(DefaultConfig(), &fakeService{}, func() bool { return true }, nil)

	require.NoError(t, err)
	_, limit, _ := s.conns.Counts()
	require.Equal(t, 20, limit, "one connection per 75 KiB")
}
