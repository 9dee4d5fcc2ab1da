//go:build linux

package test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
)

func TestLargeCallsAreRejectedAtTheMemoryLimit(t *testing.T) {
	heavy(t)
	makeLargeCalls(t)
}

// BenchmarkMemoryOfLargeCalls reports the service's peak memory. If coordsvc estimates the memory of a call well, the peak
// is less than twice the 128 MiB that calls may use here.
func BenchmarkMemoryOfLargeCalls(b *testing.B) {
	for b.Loop() {
		reportPeak(b, makeLargeCalls(b))
	}
}

// makeLargeCalls makes 64 concurrent calls of 4 MB each, half over gRPC and half over REST, while the broker is slow.
// Calls that exceed limits.max-calls-memory must be rejected with an error that names this setting. Small calls must
// succeed meanwhile, and large calls must succeed again afterward. It returns the peak memory of the service, in bytes.
func makeLargeCalls(t testing.TB) (peak int) {
	const (
		callers = 64
		limit   = 128 << 20
	)
	stub := kafkatest.NewStub(t, kafkatest.StubConfig{})
	stub.On(kafkawire.APIKeyFindCoordinator, func(r *kafkatest.Request) {
		time.Sleep(20 * time.Millisecond)
		kafkatest.Default(r)
	})
	service := serve(t, []string{stub.Addr()}, "--limits-max-calls-memory", fmt.Sprintf("%dB", limit))
	service.ready(t)
	client := service.client(t)

	req := &coordsvcv1.FindCoordinatorsRequest{}
	for i := range 10_000 {
		req.Keys = append(req.Keys, fmt.Sprintf("%0400d", i))
	}
	body, err := protojson.Marshal(req)
	require.NoError(t, err)
	t.Logf("%d bytes in JSON", len(body))
	ask := func(caller int) (code codes.Code, text string) {
		if caller%2 == 0 { // use gRPC, with a higher size limit because the response exceeds the default
			_, err := client.FindCoordinators(context.Background(), req, grpc.MaxCallRecvMsgSize(16<<20))
			return status.Code(err), status.Convert(err).Message()
		}

		// Read the response even if the body can't be sent completely, which http.Client doesn't do. After a rejection, the
		// server accepts the rest of the body for only a second, and a slow machine may need longer.
		conn, err := net.Dial("tcp", service.addresses["REST"])
		if err != nil {
			return codes.Unavailable, err.Error()
		}
		defer conn.Close()
		head := fmt.Sprintf("POST /v1/coordinators:find HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n", len(body))
		go io.Copy(conn, io.MultiReader(strings.NewReader(head), bytes.NewReader(body)))
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			return codes.Unavailable, err.Error()
		}
		defer resp.Body.Close()
		answer, err := io.ReadAll(resp.Body)
		if err != nil {
			return codes.Unavailable, err.Error()
		}
		return codeOf(resp.StatusCode), string(answer)
	}

	var mu sync.Mutex
	outcomes := map[codes.Code]int{}
	for range testenv.Size(2, 5) {
		var asking sync.WaitGroup
		for caller := range callers {
			asking.Go(func() {
				code, text := ask(caller)
				mu.Lock()
				defer mu.Unlock()
				outcomes[code]++
				if code != codes.OK && !strings.Contains(text, "limits.max-calls-memory") {
					t.Errorf("%v %.200s", code, text)
				}
			})
		}
		asking.Go(func() {
			if _, err := client.GetCoordinator(context.Background(), &coordsvcv1.GetCoordinatorRequest{Key: "one"}); err != nil {
				t.Errorf("a small call failed: %v", err)
			}
		})
		asking.Wait()
	}

	peak = service.peakRSS(t)
	t.Logf("outcomes %v; at most %d MiB of memory", outcomes, peak>>20)
	require.NotZero(t, outcomes[codes.OK])
	require.NotZero(t, outcomes[codes.ResourceExhausted])
	require.Len(t, outcomes, 2, "each call must either succeed or be rejected by the limit")
	require.Eventually(t, func() bool {
		grpcCode, _ := ask(0)
		restCode, _ := ask(1)
		return grpcCode == codes.OK && restCode == codes.OK
	}, time.Minute, 50*time.Millisecond)
	return peak
}
