//go:build linux

package test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// BenchmarkRESTAgainstGRPC reports the server's CPU time for lookups over REST and over gRPC, including time in the kernel
// and the work of querying Kafka. It needs an idle machine, and takes half a minute. Run it with make bench-rest.
func BenchmarkRESTAgainstGRPC(b *testing.B) {
	fake := kafkatest.Fake(b, 3)
	service := serve(b, fake.ListenAddrs())
	service.ready(b)
	client := service.client(b)
	web := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}}
	b.Cleanup(web.CloseIdleConnections)

	for _, c := range []struct{ keys, callers, calls, rounds int }{
		{1, 16, 20_000, 10},
		{100, 8, 12_000, 30},
		{10_000, 2, 100, 10},
	} {
		keys := kafkatest.WellFormedKeys(0, "cost", c.keys)
		req := &coordsvcv1.FindCoordinatorsRequest{Keys: keys}
		body, err := protojson.Marshal(req)
		require.NoError(b, err)
		overGRPC := func() error {
			if c.keys == 1 {
				_, err := client.GetCoordinator(context.Background(), &coordsvcv1.GetCoordinatorRequest{Key: keys[0]})
				return err
			}
			_, err := client.FindCoordinators(context.Background(), req)
			return err
		}
		overREST := func() error {
			var resp *http.Response
			var err error
			if c.keys == 1 {
				resp, err = web.Get("http://" + service.addresses["REST"] + "/v1/coordinators/GROUP/" + keys[0])
			} else {
				resp, err = web.Post("http://"+service.addresses["REST"]+"/v1/coordinators:find", "application/json", bytes.NewReader(body))
			}
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			if resp.StatusCode != http.StatusOK {
				return fmt.Errorf("status %d", resp.StatusCode)
			}
			_, err = io.Copy(io.Discard, resp.Body)
			return err
		}

		b.Run(fmt.Sprint("keys=", c.keys), func(b *testing.B) {
			// The speed of a shared machine can change from one second to the next. Alternate often, so that this affects
			// both protocols alike.
			var grpcCost, restCost time.Duration
			for b.Loop() {
				for range c.rounds {
					grpcCost += service.cost(b, c.callers, c.calls/c.rounds, overGRPC)
					restCost += service.cost(b, c.callers, c.calls/c.rounds, overREST)
				}
			}

			calls := float64(b.N * c.calls)
			b.ReportMetric(float64(grpcCost.Microseconds())/calls, "gRPC-CPU-µs/call")
			b.ReportMetric(float64(restCost.Microseconds())/calls, "REST-CPU-µs/call")
			b.ReportMetric(float64(restCost)/float64(grpcCost), "REST/gRPC")
		})
	}
}

// BenchmarkRejectedCalls reports how much CPU time the server needs to reject a call, including time in the kernel.
func BenchmarkRejectedCalls(b *testing.B) {
	stub := kafkatest.NewStub(b, kafkatest.StubConfig{})
	stub.On(kafkawire.APIKeyFindCoordinator, func(*kafkatest.Request) {}) // never respond
	full := serve(b, []string{stub.Addr()}, "--limits-max-calls-in-flight", "1", "--kafka-request-timeout", "5m",
		"--lookup-max-timeout", "5m")
	idle := serve(b, []string{stub.Addr()})
	full.ready(b)
	idle.ready(b)
	ctx, cancel := context.WithCancel(context.Background())
	var inside sync.WaitGroup
	inside.Go(func() {
		client := full.client(b)
		// The server allows only one call in flight. Fill that slot with a lookup that the broker never answers. The main
		// goroutine is polling ListBrokers at the same time and may get the slot first, so retry if the lookup is refused.
		refused := true
		for refused {
			_, err := client.GetCoordinator(ctx, &coordsvcv1.GetCoordinatorRequest{Key: "k", Timeout: durationpb.New(5 * time.Minute)})
			refused = status.Code(err) == codes.ResourceExhausted
		}
	})
	b.Cleanup(func() { cancel(); inside.Wait() })
	require.Eventually(b, func() bool {
		_, err := full.client(b).ListBrokers(ctx, &coordsvcv1.ListBrokersRequest{})
		return status.Code(err) == codes.ResourceExhausted
	}, time.Minute, 10*time.Millisecond)

	web := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100, ExpectContinueTimeout: time.Minute}}
	b.Cleanup(web.CloseIdleConnections)
	over := &coordsvcv1.FindCoordinatorsRequest{Keys: make([]string, 10_001)}
	overJSON, err := protojson.Marshal(over)
	require.NoError(b, err)
	large := &coordsvcv1.FindCoordinatorsRequest{Keys: []string{strings.Repeat("k", 8<<20)}}
	overGRPC := func(p *process, req *coordsvcv1.FindCoordinatorsRequest, want string) func() error {
		client := p.client(b)
		return func() error {
			_, err := client.FindCoordinators(context.Background(), req)
			if err == nil || !strings.Contains(err.Error(), want) {
				return fmt.Errorf("%w, want %s", err, want)
			}
			return nil
		}
	}
	overREST := func(p *process, method, target string, body []byte, want int) func() error {
		return func() error {
			req, err := http.NewRequest(method, "http://"+p.addresses["REST"]+target, bytes.NewReader(body))
			if err != nil {
				return err
			}
			req.Header.Set("Content-Type", "application/json")
			if len(body) > 1<<20 {
				req.Header.Set("Expect", "100-continue")
			}
			resp, err := web.Do(req)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			if resp.StatusCode != want {
				return fmt.Errorf("status %d, want %d", resp.StatusCode, want)
			}
			_, err = io.Copy(io.Discard, resp.Body)
			return err
		}
	}
	const find = "/v1/coordinators:find"
	for _, c := range []struct {
		name  string
		p     *process
		calls int
		ask   func() error
	}{
		{"calls in flight, gRPC, one key", full, 5_000, overGRPC(full, &coordsvcv1.FindCoordinatorsRequest{Keys: []string{"k"}}, "max-calls-in-flight")},
		{"calls in flight, REST, one key", full, 5_000, overREST(full, "GET", "/v1/coordinators/GROUP/k", nil, 429)},
		{"10,001 keys, gRPC", idle, 1_000, overGRPC(idle, over, "max-keys")},
		{"10,001 keys, REST", idle, 1_000, overREST(idle, "POST", find, overJSON, 400)},
		{"just over 8 MiB, gRPC", idle, 50, overGRPC(idle, large, "max-message-bytes")},
		{"just over 8 MiB, REST, Expect: 100-continue", idle, 1_000, overREST(idle, "POST", find, make([]byte, 8<<20+100), 413)},
		{"no such path, REST", idle, 5_000, overREST(idle, "GET", "/v1/nothing", nil, 404)},
	} {
		b.Run(c.name, func(b *testing.B) {
			var took time.Duration
			for b.Loop() {
				took += c.p.cost(b, 8, c.calls, c.ask)
			}
			b.ReportMetric(float64(took.Microseconds())/float64(b.N*c.calls), "CPU-µs/call")
		})
	}
}

// cost spreads the calls to ask over concurrent callers, and returns the CPU time that p used for all of them.
func (p *process) cost(t testing.TB, callers, calls int, ask func() error) time.Duration {
	t.Helper()
	require.NoError(t, ask())
	before := p.cpu(t)
	var done sync.WaitGroup
	for range callers {
		done.Go(func() {
			for range calls / callers {
				if err := ask(); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	done.Wait()
	return p.cpu(t) - before
}

// cpu returns the CPU time that the process has used so far. Fields 14 and 15 of /proc/PID/stat have the user time and
// the system time, in hundredths of a second. See proc(5).
func (p *process) cpu(t testing.TB) time.Duration {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.cmd.Process.Pid))
	require.NoError(t, err)
	fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	var ticks int
	for _, field := range fields[11:13] {
		n, err := strconv.Atoi(field)
		require.NoError(t, err)
		ticks += n
	}
	return time.Duration(ticks) * 10 * time.Millisecond
}
