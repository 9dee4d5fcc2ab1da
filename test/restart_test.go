package test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	_ "google.golang.org/grpc/health" // enables client-side health checking
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// TestRestarts restarts two coordsvc instances in turn while REST and gRPC callers keep calling, and checks that no call
// fails. Like a Kubernetes Service or a gRPC client, the callers send new calls only to ready instances, and wait for
// calls that are already in flight.
func TestRestarts(t *testing.T) {
	testenv.RequireFullRun(t)
	const restarts = 20
	delay := "300ms"
	if len(buildFlags) > 0 {
		delay = "1s" // with the race detector, callers take longer to notice that an instance is draining
	}
	fake := kafkatest.Fake(t, 3)
	flags, instances := make([][]string, 2), make([]*process, 2)
	for i := range instances {
		flags[i] = []string{"--shutdown-drain-delay", delay, "--grpc-address", kafkatest.ReserveAddr(t),
			"--http-address", kafkatest.ReserveAddr(t), "--admin-address", kafkatest.ReserveAddr(t)}
		instances[i] = serve(t, fake.ListenAddrs(), flags[i]...)
		instances[i].ready(t)
	}
	byREST, byGRPC := followREST(t, instances), followGRPC(t, instances)

	// The gRPC health status lags slightly behind /readyz, so wait until both instances have answered a gRPC call.
	answeredBy := map[string]bool{}
	for len(answeredBy) < len(instances) {
		var by peer.Peer
		_, err := byGRPC.FindCoordinators(t.Context(), &coordsvcv1.FindCoordinatorsRequest{Keys: []string{"first"}}, grpc.WaitForReady(true), grpc.Peer(&by))
		require.NoError(t, err)
		answeredBy[by.Addr.String()] = true
	}

	lost := &failures{}
	var answered [2]atomic.Int64
	var seen sync.Map // when each address last answered a call
	callers := startLoad(t, 8, time.Millisecond, func(ctx context.Context, caller int) {
		keys := []string{fmt.Sprintf("group-%d", caller), "another"}
		if caller%2 == 0 {
			where, resp, err := byREST.post(ctx, keys)
			if err != nil {
				lost.add("REST at %s: %v", where, err)
				return
			}
			answered[0].Add(1)
			seen.Store(where, time.Now())
			if resp != http.StatusOK {
				lost.add("REST at %s: status %d", where, resp)
			}
			return
		}
		var by peer.Peer
		resp, err := byGRPC.FindCoordinators(ctx, &coordsvcv1.FindCoordinatorsRequest{Keys: keys}, grpc.Peer(&by))
		answered[1].Add(1)
		if by.Addr != nil {
			seen.Store(by.Addr.String(), time.Now())
		}
		if err != nil || resp.GetFailed() != 0 {
			lost.add("gRPC: %v, %v", err, resp)
		}
	})

	began := time.Now()
	for i := range restarts {
		old := instances[i%2]
		old.stop(t)
		instances[i%2] = serve(t, fake.ListenAddrs(), flags[i%2]...)
		instances[i%2].ready(t)
		// Wait until callers use the restarted instance, because the next iteration stops the other instance. In Kubernetes,
		// minReadySeconds provides this pause.
		back := time.Now()
		require.Eventually(t, func() bool {
			for _, protocol := range []string{"REST", "gRPC"} {
				if last, ok := seen.Load(old.addresses[protocol]); !ok || last.(time.Time).Before(back) {
					return false
				}
			}
			return true
		}, 20*time.Second, 10*time.Millisecond, "callers do not come back to an instance that is ready")
	}
	callers.stop()
	lost.report(t)
	t.Logf("%d restarts in %v; %d calls by REST and %d by gRPC, %d lost", restarts, time.Since(began).Round(time.Millisecond),
		answered[0].Load(), answered[1].Load(), lost.count)
	require.Greater(t, answered[0].Load(), int64(20*restarts))
	require.Greater(t, answered[1].Load(), int64(20*restarts))
}

// restFollower is a REST client that tracks which coordsvc instances are ready, and sends calls to them in turn.
type restFollower struct {
	addresses []string
	ready     []atomic.Bool
	next      atomic.Int64
	client    *http.Client
}

// followREST returns a REST client that, like a kubelet, polls each instance's /readyz to learn which instances are
// ready.
func followREST(t *testing.T, instances []*process) *restFollower {
	t.Helper()
	f := &restFollower{ready: make([]atomic.Bool, len(instances)), client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 10}}}
	t.Cleanup(f.client.CloseIdleConnections)
	probes := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 10 * time.Second}
	for i, p := range instances {
		f.addresses = append(f.addresses, p.addresses["REST"])
		f.ready[i].Store(true)
		startLoad(t, 1, 20*time.Millisecond, func(ctx context.Context, _ int) {
			req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+p.addresses["admin"]+"/readyz", nil)
			resp, err := probes.Do(req)
			f.ready[i].Store(err == nil && resp.StatusCode == http.StatusOK)
			if err == nil {
				resp.Body.Close()
			}
		})
	}
	return f
}

func (f *restFollower) post(ctx context.Context, keys []string) (where string, status int, err error) {
	first := int(f.next.Add(1))
	for k := range f.addresses {
		i := (first + k) % len(f.addresses)
		if !f.ready[i].Load() {
			continue
		}
		body := fmt.Sprintf(`{"keys":["%s","%s"]}`, keys[0], keys[1])
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+f.addresses[i]+"/v1/coordinators:find", strings.NewReader(body))
		if err != nil {
			return f.addresses[i], 0, err
		}
		req.Header.Set("Content-Type", "application/json")

		resp, err := f.client.Do(req)
		if err != nil {
			return f.addresses[i], 0, err
		}
		defer resp.Body.Close()
		_, err = io.Copy(io.Discard, resp.Body)
		return f.addresses[i], resp.StatusCode, err
	}
	return "no address", 0, errors.New("no instance is ready")
}

// followGRPC returns a gRPC client that spreads its calls over the instances whose health status is SERVING. It uses
// gRPC's built-in load balancing and health checks.
func followGRPC(t *testing.T, instances []*process) coordsvcv1.CoordinatorServiceClient {
	t.Helper()
	names := manual.NewBuilderWithScheme("instances")
	var state resolver.State
	for _, p := range instances {
		state.Addresses = append(state.Addresses, resolver.Address{Addr: p.addresses["gRPC"]})
	}
	names.InitialState(state)
	conn, err := grpc.NewClient("instances:///", grpc.WithResolvers(names), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig":[{"round_robin":{}}],"healthCheckConfig":{"serviceName":"coordsvc.v1.CoordinatorService"}}`),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1, MaxDelay: 100 * time.Millisecond}, MinConnectTimeout: time.Second}))
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return coordsvcv1.NewCoordinatorServiceClient(conn)
}
