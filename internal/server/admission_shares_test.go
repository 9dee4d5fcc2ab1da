package server

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// anyClusters accepts every cluster name, and reports every cluster as ready.
type anyClusters struct{}

func (anyClusters) Choose(_ context.Context, name string) (string, error) { return name, nil }
func (anyClusters) Ready(string) bool                                     { return true }
func (anyClusters) Several() bool                                         { return true }

// A stallingServer blocks FindCoordinators calls to the cluster "stalled" until the test closes the gate channel.
type stallingServer struct {
	*runningServer

	inside, gate chan struct{}
	ended        chan error
}

func startStalling(t *testing.T, change func(*Config)) *stallingServer {
	t.Helper()
	s := &stallingServer{inside: make(chan struct{}, 1000), gate: make(chan struct{}), ended: make(chan error, 1000)}
	s.runningServer = start(t, &fakeService{find: func(ctx context.Context, req *coordsvcv1.FindCoordinatorsRequest) (*coordsvcv1.FindCoordinatorsResponse, error) {
		if req.GetCluster() == "stalled" {
			s.inside <- struct{}{}
			select {
			case <-s.gate:
			case <-ctx.Done():
			}
		}
		return &coordsvcv1.FindCoordinatorsResponse{}, nil
	}}, func(c *Config) { c.MaxMemory = 115 << 20 }, change)
	return s
}

func request(cluster string, keys int, explain bool) *coordsvcv1.FindCoordinatorsRequest {
	req := &coordsvcv1.FindCoordinatorsRequest{Cluster: cluster, Explain: explain, Timeout: durationpb.New(30 * time.Second)}
	for i := range keys {
		req.Keys = append(req.Keys, fmt.Sprintf("group-%d", i))
	}
	return req
}

func (s *stallingServer) begin(t *testing.T, req *coordsvcv1.FindCoordinatorsRequest) {
	t.Helper()
	go func() { s.ended <- s.call(t, req) }()
}

func (s *stallingServer) call(t *testing.T, req *coordsvcv1.FindCoordinatorsRequest) error {
	t.Helper()
	_, err := s.grpc.FindCoordinators(t.Context(), req)
	return err
}

// fill keeps starting calls that block, until the server refuses a call as overloaded. It returns the number of admitted
// calls and the refusal.
func (s *stallingServer) fill(t *testing.T, req *coordsvcv1.FindCoordinatorsRequest) (admitted int, refusal *status.Status) {
	t.Helper()
	for ; ; admitted++ {
		s.begin(t, req)
		select {
		case <-s.inside:
		case err := <-s.ended:
			require.Equal(t, "OVERLOADED", reasonOf(err))
			return admitted, status.Convert(err)
		}
	}
}

func (s *stallingServer) requireAllFree(t *testing.T, calls int) {
	t.Helper()
	close(s.gate)
	for range calls {
		require.NoError(t, <-s.ended)
	}
	require.Eventually(t, func() bool { return s.memory.used.Load() == 0 }, time.Minute, time.Millisecond)
}

func TestStalledClusterDoesNotStarveOtherClustersOfMemory(t *testing.T) {
	s := startStalling(t, func(c *Config) { c.Clusters = anyClusters{} })
	large, refusal := s.fill(t, request("stalled", 10_000, false))
	require.Equal(t, "CLUSTER_MEMORY", causeOf(refusal.Err()))
	require.Contains(t, refusal.Message(), "the calls to this cluster have used up their share")
	require.Contains(t, refusal.Message(), "send fewer keys")
	require.Contains(t, refusal.Message(), "although Kafka responds quickly, add instances")
	small, _ := s.fill(t, request("stalled", 400, false))
	require.InDelta(t, s.memory.max/2, s.memory.used.Load(), 1<<20)
	require.NoError(t, s.call(t, request("healthy", 1, false)))
	require.NoError(t, s.call(t, request("healthy", 10_000, false)))
	require.NoError(t, s.call(t, request("healthy", 5_000, true)))
	s.requireAllFree(t, large+small)
}

func TestPlainLookupsSucceedWhileLookupsWithTheExplainFlagAreStalled(t *testing.T) {
	s := startStalling(t, func(c *Config) { c.MaxCallsInFlight, c.Clusters = 16, anyClusters{} })
	admitted, refusal := s.fill(t, request("stalled", 1, true))
	require.Equal(t, 2, admitted)
	require.Equal(t, "INSPECTION_CALLS", causeOf(refusal.Err()))
	require.Equal(t, LimitCallsInFlight, errorInfoOf(refusal).GetMetadata()["setting"])
	require.Contains(t, refusal.Message(), "add instances if Kafka responds quickly")
	for _, path := range []string{"/v1/partitions?", "/v1/keys?", "/v1/coordinator?key=a&explain=true&"} {
		requireStatus(t, s.do(t, "GET", path+"cluster=stalled", ""), "OVERLOADED")
	}
	require.Equal(t, 200, s.do(t, "GET", "/v1/coordinator?key=a&cluster=stalled", "").status)
	require.Equal(t, 200, s.do(t, "GET", "/v1/brokers?cluster=stalled", "").status)
	require.NoError(t, s.call(t, request("healthy", 1, true)))
	s.requireAllFree(t, admitted)
}

func TestExpensiveCallsWaitInAQueueUntilMemoryIsFree(t *testing.T) {
	s := startStalling(t, func(*Config) {})
	large := request("stalled", 10_000, true)
	s.begin(t, large)
	<-s.inside
	running := s.memory.used.Load()
	require.Greater(t, running, int64(10_000*memoryPerExplainedKey))

	hasty := request("stalled", 10_000, true)
	hasty.Timeout = durationpb.New(20 * time.Millisecond)
	err := s.call(t, hasty)
	require.Equal(t, "OVERLOADED", reasonOf(err))
	require.Equal(t, "INSPECTION_TURN", causeOf(err))
	require.ErrorContains(t, err, LimitMemory)

	s.begin(t, large)
	require.Eventually(t, func() bool {
		waiting := s.memory.used.Load() - running
		return waiting > 0 && waiting < 1<<20 && s.inFlight.count() == 2
	}, time.Minute, time.Millisecond, "a queued call must hold only the memory of its request")
	require.NoError(t, s.call(t, request("", 10_000, false)))
	require.Empty(t, s.inside)
	s.requireAllFree(t, 2)
}

func TestLookupWithTheExplainFlagIsRejectedIfItCanNeverFitInMemory(t *testing.T) {
	s := startStalling(t, func(c *Config) { c.MaxMemory, c.MaxMessageBytes = 20<<20, 1<<20 })
	err := s.call(t, request("", 10_000, true))
	require.Equal(t, "REQUEST_TOO_LARGE", reasonOf(err))
	require.ErrorContains(t, err, LimitMemory)
	s.requireAllFree(t, 0)
}

func TestCachedListResultsUseAtMostAQuarterOfTheMemoryLimit(t *testing.T) {
	cfg := DefaultConfig()
	cfg.MaxMemory = 400
	limits := newLimiter(cfg)
	s := newShareLimiter(cfg, limits)
	release := s.reserveKeptList(100)
	require.EqualValues(t, 100, limits.memory.used.Load())
	require.Nil(t, s.reserveKeptList(1))
	release()
	require.Zero(t, limits.memory.used.Load())
	require.NotNil(t, s.reserveKeptList(1))
}
