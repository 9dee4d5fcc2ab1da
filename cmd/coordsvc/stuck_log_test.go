package main

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// startWithStuckLog starts a command whose standard error is a pipe that nobody reads.
func (n network) startWithStuckLog(t *testing.T, args ...string) *backgroundCommand {
	t.Helper()

	reader, stderr := io.Pipe()
	t.Cleanup(func() { reader.Close() })

	ctx, stop := context.WithCancel(t.Context())
	b := &backgroundCommand{code: make(chan int, 1), stop: stop}
	go func() {
		b.code <- run(ctx, append([]string{"coordsvc"}, args...), streams{strings.NewReader(""), &b.out, stderr}, nil, n.Network)
	}()

	return b
}

func TestServiceStillRespondsAndShutsDownWhenItsLogOutputIsBlocked(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		s := n.startStage(t, "staging")
		rest := n.freeAddress(t)
		admin := n.freeAddress(t)
		service := n.startWithStuckLog(t, "serve", s.brokers, "--http-address", rest, "--admin-address", admin, "--grpc-address=127.0.0.1:0", "--shutdown-drain-delay=0s")

		client := n.httpClient()
		client.Timeout = time.Minute
		isOK := func(url string) bool {
			response, err := client.Get("http://" + url)
			if err != nil {
				return false
			}
			defer response.Body.Close()

			return response.StatusCode == http.StatusOK
		}
		require.Eventually(t, func() bool { return isOK(admin + "/readyz") }, time.Minute, 10*time.Millisecond)

		for range 500 {
			require.True(t, isOK(rest+"/v1/coordinators?keys=orders&timeout=30s"))
		}

		require.True(t, isOK(admin+"/metrics"))
		require.Equal(t, exitOK, service.end(t))
	})
}

func TestServiceThatFailsToStartExitsEvenWhenItsLogOutputIsBlocked(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		taken := n.listen(t).Addr().String()
		service := n.startWithStuckLog(t, "serve", "--kafka-brokers", n.freeAddress(t), "--grpc-address", taken)

		require.Equal(t, exitFailed, service.end(t))
	})
}
