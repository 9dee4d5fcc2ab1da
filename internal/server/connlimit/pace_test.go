package connlimit

import (
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"sync/atomic"
	"testing"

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

func TestHTTP1ConnectionIsNotPaced(t *testing.T) {
	ours, _ := acceptTLS(t, "http/1.1")

	require.False(t, ours.isPaced.Load())
}
