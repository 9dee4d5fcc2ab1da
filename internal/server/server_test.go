package server

import (
	"context"
	"encoding/json"
	"flag"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "10") // run 10 tests at once by default, because many just wait for a server timeout
	goleak.VerifyTestMain(m)
}

// fakeService records the last request, and returns the same coordinator for every key. A test can set the find or get field
// to handle FindCoordinators or GetCoordinator itself.
type fakeService struct {
	coordsvcv1.UnimplementedCoordinatorServiceServer

	find func(context.Context, *coordsvcv1.FindCoordinatorsRequest) (*coordsvcv1.FindCoordinatorsResponse, error)
	get  func(context.Context, *coordsvcv1.GetCoordinatorRequest) (*coordsvcv1.GetCoordinatorResponse, error)

	mu   sync.Mutex
	last any // the last request
}

func (f *fakeService) setLastRequest(req any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.last = req
}

func (f *fakeService) lastRequest() any {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.last
}

func (f *fakeService) FindCoordinators(ctx context.Context, req *coordsvcv1.FindCoordinatorsRequest) (*coordsvcv1.FindCoordinatorsResponse, error) {
	f.setLastRequest(req)
	if f.find != nil {
		return f.find(ctx, req)
	}
	resp := &coordsvcv1.FindCoordinatorsResponse{}
	for _, key := range req.GetKeys() {
		resp.Results = append(resp.Results, found(key))
	}
	return resp, nil
}

func (f *fakeService) GetCoordinator(ctx context.Context, req *coordsvcv1.GetCoordinatorRequest) (*coordsvcv1.GetCoordinatorResponse, error) {
	f.setLastRequest(req)
	if f.get != nil {
		return f.get(ctx, req)
	}
	return &coordsvcv1.GetCoordinatorResponse{Result: found(req.GetKey())}, nil
}

func (f *fakeService) ListBrokers(_ context.Context, req *coordsvcv1.ListBrokersRequest) (*coordsvcv1.ListBrokersResponse, error) {
	f.setLastRequest(req)
	return &coordsvcv1.ListBrokersResponse{Brokers: []*coordsvcv1.Broker{{
		NodeId: -1, Host: "kafka-1.example", Port: 9092, Connections: &coordsvcv1.BrokerConnections{},
	}}}, nil
}

func found(key string) *coordsvcv1.CoordinatorResult {
	return &coordsvcv1.CoordinatorResult{
		Key: key, ApiVersion: 6, AnsweredBy: "kafka-1.example:9092",
		Outcome: &coordsvcv1.CoordinatorResult_Coordinator{
			Coordinator: &coordsvcv1.Coordinator{NodeId: 0, Host: "kafka-2.example", Port: 9092},
		},
	}
}

// A runningServer is a Server that listens on real ports, together with clients for it.
type runningServer struct {
	*Server
	ready *atomic.Bool
	log   *testenv.Buffer
	level *slog.LevelVar
	grpc  coordsvcv1.CoordinatorServiceClient
	conn  *grpc.ClientConn
	http  *http.Client

	stop    context.CancelFunc
	stopped chan error
}

// start starts a server for svc. When the test ends, it stops the server, and fails the test unless the shutdown is clean.
func start(t *testing.T, svc coordsvcv1.CoordinatorServiceServer, changes ...func(*Config)) *runningServer {
	t.Helper()
	cfg := DefaultConfig()
	cfg.GRPCAddress, cfg.HTTPAddress, cfg.AdminAddress = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
	cfg.DrainDelay, cfg.DrainTimeout = 0, 10*time.Second
	for _, change := range changes {
		change(&cfg)
	}
	r := &runningServer{ready: new(atomic.Bool), log: new(testenv.Buffer), level: new(slog.LevelVar), stopped: make(chan error, 1)}
	r.ready.Store(true)
	logger := slog.New(slog.NewJSONHandler(r.log, &slog.HandlerOptions{Level: r.level}))
	var err error
	r.Server, err = New(cfg, svc, r.ready.Load, logger)
	require.NoError(t, err)
	require.NoError(t, r.Listen())

	ctx, stop := context.WithCancel(context.Background())
	r.stop = stop
	go func() { r.stopped <- r.Run(ctx) }()

	transport := &http.Transport{}
	r.http = &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	r.conn, err = grpc.NewClient(r.GRPCAddr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	r.grpc = coordsvcv1.NewCoordinatorServiceClient(r.conn)
	t.Cleanup(func() {
		stop()
		select {
		case err := <-r.stopped:
			require.NoError(t, err)
		case <-time.After(20 * time.Second):
			t.Error("the server did not stop")
		}
		transport.CloseIdleConnections()
		require.NoError(t, r.conn.Close())
	})
	return r
}

// waitStopped waits until Run has returned without an error. It puts the result back on the channel, because the cleanup
// function registered by start() also reads that channel.
func (r *runningServer) waitStopped(t *testing.T) {
	t.Helper()
	select {
	case err := <-r.stopped:
		require.NoError(t, err)
		r.stopped <- nil
	case <-time.After(20 * time.Second):
		t.Fatal("the server did not stop")
	}
}

// An httpResponse is an HTTP response whose body has been read.
type httpResponse struct {
	status int
	header http.Header
	body   []byte
}

// json parses the body as a JSON object.
func (a httpResponse) json(t *testing.T) map[string]any {
	t.Helper()
	var v map[string]any
	require.NoError(t, json.Unmarshal(a.body, &v), "body: %s", a.body)
	return v
}

// do sends a request to the REST port. The headers are given as alternating names and values.
func (r *runningServer) do(t *testing.T, method, target, body string, headers ...string) httpResponse {
	t.Helper()
	return r.doAt(t, r.HTTPAddr(), method, target, body, headers...)
}

func (r *runningServer) doAt(t *testing.T, at net.Addr, method, target, body string, headers ...string) httpResponse {
	t.Helper()
	var reader io.Reader
	if body != "" {
		reader = strings.NewReader(body)
	}
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+at.String()+target, reader)
	require.NoError(t, err)
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	resp, err := r.http.Do(req)
	require.NoError(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return httpResponse{resp.StatusCode, resp.Header, text}
}

func TestDefaultServerConfigIsValidAndGivesCallsTimeToFinishAtShutdown(t *testing.T) {
	cfg := DefaultConfig()
	require.NoError(t, cfg.validate())
	require.Equal(t, 8*1024*1024, cfg.MaxMessageBytes)
	require.GreaterOrEqual(t, cfg.DrainTimeout, cfg.MaxTimeout, "an accepted call must have time to finish during shutdown")
	require.Greater(t, maxHeaderBytes, 3*32767, "the longest key fits into a path")
}

func TestListenFailsAndNamesTheSettingIfAPortIsInUse(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	cfg := DefaultConfig()
	cfg.GRPCAddress, cfg.AdminAddress = "127.0.0.1:0", "127.0.0.1:0"
	cfg.HTTPAddress = taken.Addr().String()
	s, err := New(cfg, &fakeService{}, func() bool { return true }, nil)
	require.NoError(t, err)
	require.Nil(t, s.GRPCAddr())

	err = s.Listen()
	require.ErrorContains(t, err, "http.address")
	require.ErrorContains(t, err, taken.Addr().String())
	require.Nil(t, s.GRPCAddr(), "Listen must close the port that it had already opened")
	require.ErrorContains(t, s.Run(t.Context()), "before Listen")
}

func TestAutomaticallyChosenPortsAreLogged(t *testing.T) {
	r := start(t, &fakeService{})
	for _, a := range []net.Addr{r.GRPCAddr(), r.HTTPAddr(), r.AdminAddr()} {
		require.NotZero(t, a.(*net.TCPAddr).Port)
		require.Contains(t, r.log.String(), a.String())
	}
}
