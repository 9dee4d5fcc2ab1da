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
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// codeOf returns the gRPC code that corresponds to the HTTP status of a REST response.
func codeOf(status int) codes.Code {
	for code, of := range map[codes.Code]int{codes.OK: 200, codes.Unauthenticated: 401, codes.ResourceExhausted: 429, codes.Unavailable: 503, codes.DeadlineExceeded: 504} {
		if status == of {
			return code
		}
	}
	return codes.Unknown
}

// The limit on calls in flight is low here, so that even a slow machine reaches it before the first calls time out.
func TestServiceShedsLoadWhileKafkaHangsAndThenRecovers(t *testing.T) {
	heavy(t)
	callWhileKafkaHangs(t, 500, 20)
}

func BenchmarkMemoryWhileKafkaHangs(b *testing.B) {
	for b.Loop() {
		reportPeak(b, callWhileKafkaHangs(b, 5_000, 2_000))
	}
}

// callWhileKafkaHangs makes more concurrent calls than limits.max-calls-in-flight allows, 80% over gRPC and 20% over REST,
// while Kafka doesn't respond. Each call must either be rejected or time out. Once Kafka responds again, calls must
// succeed. It returns the peak memory of the service, in bytes.
func callWhileKafkaHangs(t testing.TB, callers, inFlight int) (peak int) {
	stub := kafkatest.NewStub(t, kafkatest.StubConfig{})
	var silent atomic.Bool
	stub.On(kafkawire.APIKeyFindCoordinator, func(r *kafkatest.Request) {
		if !silent.Load() {
			kafkatest.Default(r)
		}
	})
	service := serve(t, []string{stub.Addr()}, "--kafka-request-timeout", "1s", "--limits-max-calls-in-flight", strconv.Itoa(inFlight))
	service.ready(t)

	var clients []coordsvcv1.CoordinatorServiceClient
	for range 8 { // one connection allows only 1,000 concurrent streams
		conn, err := grpc.NewClient(service.addresses["gRPC"], grpc.WithTransportCredentials(insecure.NewCredentials()))
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close() })
		clients = append(clients, coordsvcv1.NewCoordinatorServiceClient(conn))
	}
	web := map[int]*http.Client{}
	for caller := 4; caller < callers; caller += 5 {
		web[caller] = &http.Client{Transport: &http.Transport{}}
		t.Cleanup(web[caller].CloseIdleConnections)
	}

	ask := func(caller int) codes.Code {
		timeout := 30 * time.Second
		if silent.Load() {
			timeout = 3 * time.Second
		}
		if web[caller] != nil {
			resp, err := web[caller].Get(fmt.Sprintf("http://%s/v1/coordinators/GROUP/group-%d?timeout=%gs", service.addresses["REST"], caller, timeout.Seconds()))
			if err != nil {
				t.Errorf("REST: %v", err)
				return codes.Internal
			}
			defer resp.Body.Close()
			_, _ = io.Copy(io.Discard, resp.Body)
			return codeOf(resp.StatusCode)
		}
		_, err := clients[caller%len(clients)].GetCoordinator(context.Background(), &coordsvcv1.GetCoordinatorRequest{
			Key: fmt.Sprintf("group-%d", caller), Timeout: durationpb.New(timeout),
		})
		return status.Code(err)
	}

	// Open the connections one by one, before the concurrent calls start. The service closes a new connection
	// that sends no request within five seconds. If thousands of goroutines dialed at once on a busy machine,
	// some could miss that deadline.
	for caller := range callers {
		if web[caller] != nil || caller < 2*len(clients) {
			require.Equal(t, codes.OK, ask(caller))
		}
	}

	silent.Store(true)
	var mu sync.Mutex
	took := map[codes.Code]time.Duration{}
	counts := map[codes.Code]int{}
	var asking sync.WaitGroup
	began := time.Now()
	for caller := range callers {
		asking.Go(func() {
			code := ask(caller)
			mu.Lock()
			defer mu.Unlock()
			counts[code]++
			took[code] = max(took[code], time.Since(began))
		})
	}
	asking.Wait()
	peak = service.peakRSS(t)
	t.Logf("outcomes %v, the last of each after %v; at most %d MiB of memory", counts, took, peak>>20)
	// A call that times out can also end with Unavailable, if the machine is so busy that the stub broker doesn't accept a
	// connection in time.
	late := counts[codes.DeadlineExceeded] + counts[codes.Unavailable]
	require.Equal(t, callers, counts[codes.ResourceExhausted]+late)
	require.GreaterOrEqual(t, counts[codes.ResourceExhausted], 1)
	require.GreaterOrEqual(t, late, inFlight/2)

	silent.Store(false)
	recovering := time.Now() // for the log; internal/testkit/simulation checks the exact limit on recovery time
	require.Eventually(t, func() bool { return ask(0) == codes.OK && ask(4) == codes.OK }, time.Minute, 10*time.Millisecond)
	t.Logf("the service recovered after %v", time.Since(recovering))
	return peak
}

// reportPeak adds a peak RSS, given in bytes, to the benchmark's results.
func reportPeak(b *testing.B, peak int) { b.ReportMetric(float64(peak>>20), "peak-MiB") }

// peakRSS returns the highest resident memory of the process so far, in bytes. See VmHWM in proc(5).
func (p *process) peakRSS(t testing.TB) int {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
	require.NoError(t, err)
	_, after, found := bytes.Cut(text, []byte("VmHWM:"))
	require.True(t, found)
	kilobytes, err := strconv.Atoi(strings.Fields(string(after))[0])
	require.NoError(t, err)
	return kilobytes << 10
}
