package connlimit

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"sync"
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

// mostWaitingRequests stands in for net/http, which starts a goroutine for each request that it reads. It reads the requests
// on a single CPU, and returns how many of these goroutines were waiting at once.
func mostWaitingRequests(t *testing.T, ours io.Reader, theirs io.Writer, requests int) int64 {
	t.Helper()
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
	return mostWaiting
}

// With input that never runs out, the requests would have to wait until the reader is preempted.
func TestHTTP2RequestsRunWhileTheClientKeepsSending(t *testing.T) {
	const requests = 200
	ours, theirs := acceptTLS(t, "h2")
	ours.listener.conns.Pacer.MaxCalls = 2000

	require.Less(t, mostWaitingRequests(t, ours, theirs, requests), int64(requests/4))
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
		assert.False(t, pacer.isBusy(nil), "the goroutines of idle connections are no storm")

		close(storm)
		assert.True(t, pacer.isBusy(nil))

		isOver.Store(true)
		synctest.Wait()
		assert.False(t, pacer.isBusy(nil))
	})
}

// whileRunnable calls check while the given number of goroutines are waiting for the only CPU.
func whileRunnable(goroutines int, check func()) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var isOver atomic.Bool
	var running sync.WaitGroup
	defer running.Wait()
	defer isOver.Store(true)
	for range goroutines {
		running.Go(func() {
			for !isOver.Load() {
				runtime.Gosched()
			}
		})
	}
	check()
}

func TestConnectionWithCreditIsPacedOnlyFromTheLimitOnCalls(t *testing.T) {
	pacer := Pacer{MaxCalls: 1000}
	proxy := new(connection)
	proxy.credit.Store(1)

	whileRunnable(pacer.MaxCalls, func() {
		assert.False(t, pacer.isBusy(proxy))
		assert.True(t, pacer.isBusy(new(connection)), "a new connection has no credit")
		assert.True(t, pacer.isBusy(nil), "a connection that we have closed has no credit")
	})
	whileRunnable(2*pacer.MaxCalls, func() {
		assert.True(t, pacer.isBusy(proxy), "calls that have not begun yet take memory too")
	})

	pacer.calls.Store(int64(pacer.MaxCalls))
	assert.True(t, pacer.isBusy(proxy))
}

func TestCreditFollowsMostOfTheRecentCalls(t *testing.T) {
	c := new(connection)
	ctx := context.WithValue(t.Context(), connectionKey{}, c)
	endCalls := func(calls int, change int64) {
		for range calls {
			AddCredit(ctx, change)
		}
	}

	endCalls(10_000, 1)
	endCalls(maxCredit-1, -1)
	require.Positive(t, c.credit.Load(), "a few failures must not cost a proxy its credit")
	endCalls(1, -1)
	require.Zero(t, c.credit.Load(), "a long run of successes must not protect a storm")

	endCalls(10_000, -1)
	endCalls(maxCredit, 1)
	require.Zero(t, c.credit.Load(), "a few successes must not end the pacing of a storm")
	endCalls(1, 1)
	require.Positive(t, c.credit.Load(), "a storm that has ended must be forgotten")
}

// A connection that let other calls run before each read would get only a few calls in each round of the scheduler.
func TestHTTP2ConnectionWithCreditReadsWithoutAPause(t *testing.T) {
	ours, theirs := acceptTLS(t, "h2")
	ours.listener.conns.Pacer.MaxCalls = 2000
	c := ours.paced.Load()
	c.credit.Store(1)
	const reads = 200

	require.Greater(t, mostWaitingRequests(t, ours, theirs, reads), int64(reads/10))
	require.Zero(t, c.paused.Load())
}

func TestCreditDoesNotKeepTheCallsOfAClientThatHasGone(t *testing.T) {
	ours, theirs := acceptTLS(t, "h2")
	c := &connection{socket: ours.TCPConn}
	c.credit.Store(maxCredit)
	ctx := context.WithValue(t.Context(), connectionKey{}, c)
	require.NoError(t, theirs.(*net.TCPConn).SetLinger(0))
	require.NoError(t, theirs.Close())
	require.Eventually(t, func() bool { return isReset(c.socket) }, time.Minute, time.Millisecond)

	pacer := Pacer{MaxCalls: 2000}
	whileRunnable(2*maxRunnable, func() {
		_, err := pacer.Tap(ctx, nil)
		assert.ErrorIs(t, err, errClientGone)
	})
}
