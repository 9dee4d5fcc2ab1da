package connlimit

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// acceptTLS returns both sockets of an active REST connection that has negotiated the given protocol.
func acceptTLS(t *testing.T, protocol string) (ours *lingeringSocket, theirs net.Conn) {
	t.Helper()
	port, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	conns := New(10, 10, slog.New(slog.DiscardHandler))
	listener := conns.Listener(port, RESTPort)
	defer listener.Close()

	theirs, err = net.Dial("tcp", port.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { theirs.Close() })
	accepted, err := listener.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { accepted.Close() })

	ca := kafkatest.NewAuthority(t, "ca")
	config := ca.Server(t, "localhost")
	config.NextProtos = []string{"h2", "http/1.1"}
	server := tls.Server(accepted, config)
	client := tls.Client(theirs, &tls.Config{RootCAs: ca.Pool(), ServerName: "localhost", NextProtos: []string{protocol}, MinVersion: tls.VersionTLS12})
	done := make(chan error, 1)
	go func() { done <- client.Handshake() }()
	require.NoError(t, server.Handshake())
	require.NoError(t, <-done)

	conns.ConnState(server, http.StateActive)
	return accepted.(*lingeringSocket), theirs
}

// The test stands in for net/http, which starts a goroutine for each request that it reads. With a single CPU and input that
// never runs out, those goroutines would have to wait until the reader is preempted.
func TestHTTP2RequestsRunWhileTheClientKeepsSending(t *testing.T) {
	const requests = 200
	ours, theirs := acceptTLS(t, "h2")
	_, err := theirs.Write(make([]byte, requests))
	require.NoError(t, err)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))

	var waiting atomic.Int64
	var mostWaiting int64
	for range requests {
		_, err := ours.Read(make([]byte, 1))
		require.NoError(t, err)
		mostWaiting = max(mostWaiting, waiting.Add(1))
		go waiting.Add(-1)
	}

	require.Less(t, mostWaiting, int64(requests/4))
}

func TestPauseCountsAlthoughTheSurplusEndsDuringIt(t *testing.T) {
	for _, port := range []Port{GRPCPort, RESTPort} {
		ours, theirs := acceptTLS(t, "h2")
		ctx := context.WithValue(t.Context(), connectionKey{}, ours.paced.Load())
		pacer := &ours.listener.conns.Pacer
		pacer.MaxCalls = 1
		_, err := theirs.Write([]byte{0})
		require.NoError(t, err)
		before := Paused(ctx)

		synctest.Test(t, func(t *testing.T) {
			const pause = maxPause / 2
			pacer.calls.Store(pacer.mostCalls() + 1)
			time.AfterFunc(pause, func() {
				for pacer.calls.Load() > 0 {
					pacer.End()
				}
			})
			if port == GRPCPort {
				_, err = pacer.Tap(ctx, nil)
			} else {
				_, err = ours.Read(make([]byte, 1))
			}
			require.NoError(t, err)
			require.Equal(t, pause, Paused(ctx)-before)
		})
	}
}

func TestHTTP1ConnectionIsNotPaced(t *testing.T) {
	ours, _ := acceptTLS(t, "http/1.1")

	require.Nil(t, ours.paced.Load())
}

func TestGRPCCallsRunWhileTheClientKeepsSending(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	pacer := Pacer{MaxCalls: 2000}
	var waiting atomic.Int64
	var mostWaiting int64
	for range 4 * maxRunnable {
		_, err := pacer.Tap(t.Context(), nil)
		require.NoError(t, err)
		mostWaiting = max(mostWaiting, waiting.Add(1))
		go waiting.Add(-1)
	}

	require.Less(t, mostWaiting, int64(maxRunnable*5/4))
}

func TestConnectionWaitsOnlyWhileThereAreTooManySurplusCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pacer := Pacer{MaxCalls: 10}
		paused := func() time.Duration {
			began := time.Now()
			pacer.awaitSurplus()
			return time.Since(began)
		}

		for range pacer.MaxCalls + maxSurplus {
			pacer.Begin()
		}
		require.Zero(t, paused(), "calls in flight and some refusals must not slow down anybody")

		pacer.Begin()
		require.Equal(t, maxPause, paused())

		time.AfterFunc(5*time.Millisecond, pacer.End)
		require.Equal(t, 5*time.Millisecond, paused())
		require.Zero(t, paused())
	})
}

func TestCallsOfAClientThatHasGoneAreDropped(t *testing.T) {
	ours, theirs := acceptTLS(t, "h2")
	ctx := context.WithValue(t.Context(), connectionKey{}, &connection{socket: ours.TCPConn})
	pacer := Pacer{MaxCalls: 2000}
	for range fewCalls + 1 {
		pacer.Begin()
	}
	_, err := pacer.Tap(ctx, nil)
	require.NoError(t, err)

	require.NoError(t, theirs.(*net.TCPConn).SetLinger(0))
	require.NoError(t, theirs.Close())
	require.Eventually(t, func() bool {
		_, err := pacer.Tap(ctx, nil)
		return errors.Is(err, errClientGone)
	}, time.Minute, time.Millisecond)
}

func TestOnlyGoroutinesThatWaitForACPUMakeTheServerBusy(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		pacer := Pacer{MaxCalls: 2000}
		storm := make(chan struct{})
		var isOver atomic.Bool
		for range 10 * maxRunnable {
			go func() {
				<-storm
				for !isOver.Load() {
					runtime.Gosched()
				}
			}()
		}
		synctest.Wait()
		assert.False(t, pacer.isBusy(), "the goroutines of idle connections are no storm")

		close(storm)
		assert.True(t, pacer.isBusy())

		isOver.Store(true)
		synctest.Wait()
		assert.False(t, pacer.isBusy())
	})
}
