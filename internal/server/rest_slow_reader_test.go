package server

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// A slowSocket waits before each read, once its delay is set.
type slowSocket struct {
	net.Conn
	delay *atomic.Int64 // in nanoseconds
	ended <-chan struct{}
}

func (s slowSocket) Read(p []byte) (int, error) {
	select {
	case <-time.After(time.Duration(s.delay.Load())):
	case <-s.ended:
	}
	return s.Conn.Read(p[:min(len(p), 4<<10)])
}

// callAndReadSlowly starts an HTTP/2 call with a response of 100 KB, and from then on reads 4 KiB after each delay. The channel
// gets the call's error.
func callAndReadSlowly(t *testing.T, delay time.Duration) (*Server, <-chan error) {
	t.Helper()
	var currentDelay atomic.Int64
	svc := &fakeService{get: func(context.Context, *coordsvcv1.GetCoordinatorRequest) (*coordsvcv1.GetCoordinatorResponse, error) {
		time.Sleep(time.Second) // so that the client and the server have exchanged their settings
		currentDelay.Store(int64(delay))
		return &coordsvcv1.GetCoordinatorResponse{Result: found(strings.Repeat("k", 100_000))}, nil
	}}
	ca := kafkatest.NewAuthority(t, "ca")
	s, port := serveRESTInMemory(t, svc, newTLSDir(t, issue(t, ca, "server", time.Hour)).enableTLS)

	client := port.client(t, &tls.Config{RootCAs: ca.Pool(), MinVersion: tls.VersionTLS12}, true)
	client.http.Transport.(*http.Transport).DialContext = func(context.Context, string, string) (net.Conn, error) {
		return slowSocket{Conn: port.dial(), delay: &currentDelay, ended: t.Context().Done()}, nil
	}
	result := make(chan error, 1)
	go func() {
		_, err := client.get(t.Context(), "/v1/coordinator?key=orders")
		result <- err
	}()
	return s, result
}

func TestHTTP2ClientThatStopsReadingLosesItsPermit(t *testing.T) {
	for name, delay := range map[string]time.Duration{"paused": time.Hour, "reading a trickle": 10 * time.Second} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, _ := callAndReadSlowly(t, delay)

				time.Sleep(time.Minute)
				require.Equal(t, 1, s.inFlight.count())

				time.Sleep(time.Minute)
				require.Zero(t, s.inFlight.count())
				require.Zero(t, s.memory.used.Load())
			})
		})
	}
}

func TestHTTP2ClientThatReadsSlowlyGetsItsResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, result := callAndReadSlowly(t, time.Second)

		require.NoError(t, <-result)
	})
}

func TestRefusalsHaveNoBodyWhileTooManyAreUnread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := kafkatest.NewAuthority(t, "ca")
		s, port := serveRESTInMemory(t, &fakeService{}, newTLSDir(t, issue(t, ca, "server", time.Hour)).enableTLS)
		for s.inFlight.enter() == nil {
			defer s.inFlight.leave()
		}
		client := port.client(t, &tls.Config{RootCAs: ca.Pool(), MinVersion: tls.VersionTLS12}, true)
		client.http.Transport.(*http.Transport).HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: 1}
		refusal := func() *http.Response {
			request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, client.rest+"/v1/brokers", nil)
			require.NoError(t, err)
			response, err := client.http.Do(request)
			require.NoError(t, err)
			require.Equal(t, http.StatusTooManyRequests, response.StatusCode)
			require.Equal(t, "1", response.Header.Get("Retry-After"))
			return response
		}

		unread := make([]*http.Response, maxConcurrentStreams)
		for i := range unread {
			unread[i] = refusal() //nolint:bodyclose // closed below
			require.Positive(t, unread[i].ContentLength)
		}
		oneMore := refusal()
		oneMore.Body.Close()
		require.Zero(t, oneMore.ContentLength)

		for _, response := range unread {
			response.Body.Close()
		}
		synctest.Wait()
		later := refusal()
		later.Body.Close()
		require.Positive(t, later.ContentLength)
	})
}
