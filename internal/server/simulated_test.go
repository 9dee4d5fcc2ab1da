package server

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/server/connlimit"
)

// A pipeListener accepts connections in memory, so that a test can run in simulated time. The connections have no buffers,
// so a write waits until the other side reads.
type pipeListener struct {
	accepted chan net.Conn
	closed   chan struct{}
	closing  sync.Once
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case socket := <-l.accepted:
		return socket, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.closing.Do(func() { close(l.closed) })
	return nil
}

func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

func (l *pipeListener) dial() net.Conn {
	theirs, ours := net.Pipe()
	l.accepted <- ours
	return theirs
}

// client returns a REST client that connects to l.
func (l *pipeListener) client(t *testing.T, config *tls.Config, usesHTTP2 bool) *client {
	dial := func(context.Context, string, string) (net.Conn, error) { return l.dial(), nil }
	transport := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: usesHTTP2, DialContext: dial}
	t.Cleanup(transport.CloseIdleConnections)
	return &client{http: &http.Client{Transport: transport}, rest: "https://127.0.0.1"}
}

// serveRESTInMemory serves only the REST port, with the default limits, until the test ends.
func serveRESTInMemory(t *testing.T, svc coordsvcv1.CoordinatorServiceServer, change func(*Config)) (*Server, *pipeListener) {
	t.Helper()
	cfg := DefaultConfig()
	change(&cfg)
	s, err := New(cfg, svc, func() bool { return true }, nil)
	require.NoError(t, err)

	port := &pipeListener{accepted: make(chan net.Conn), closed: make(chan struct{})}
	go func() { _ = s.serveREST(s.conns.Listener(port, connlimit.RESTPort)) }()
	t.Cleanup(func() {
		s.rest.Close()
		time.Sleep(time.Minute) // if both sides close at once, nobody reads their TLS alerts, and the writes must time out
	})
	return s, port
}
