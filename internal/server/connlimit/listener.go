package connlimit

import (
	"context"
	"net"
	"time"

	"github.com/coordsvc/coordsvc/internal/lograte"
	"github.com/coordsvc/coordsvc/internal/openfiles"
)

// admitInterval is how often a listener tries again to find room for a connection.
const admitInterval = 10 * time.Millisecond

// A limitedListener hands out only the connections that fit under the limit. While it waits for room, further callers wait
// in the kernel's backlog, so that they don't lose their calls.
type limitedListener struct {
	net.Listener
	conns   *Limiter
	port    Port
	logRate lograte.Limiter

	open       context.Context // done once the listener is closed
	markClosed context.CancelFunc
}

// Listener returns inner with the limit applied.
func (l *Limiter) Listener(inner net.Listener, port Port) net.Listener {
	ctx, cancel := context.WithCancel(context.Background())
	return &limitedListener{Listener: inner, conns: l, port: port, open: ctx, markClosed: cancel}
}

// Accept implements [net.Listener]. It warns if the file descriptors have run out, because grpc-go would log nothing, and
// net/http would log up to 200 lines per second.
func (l *limitedListener) Accept() (net.Conn, error) {
	for {
		socket, err := l.Listener.Accept()
		if shortage := openfiles.Shortage(err); shortage != nil {
			l.logRate.Warn(l.conns.logger, "cannot accept new connections; "+openfiles.Advice, "address", l.Addr().String(), "error", shortage)
		}
		if err != nil {
			return nil, err // unchanged, because the servers check its type to decide whether to retry
		}
		if l.waitForRoom(socket) {
			return l.wrap(socket), nil
		}
		_ = socket.Close()
	}
}

// wrap returns the socket that the port's server gets. Only the REST port has request bodies to wait for.
func (l *limitedListener) wrap(socket net.Conn) net.Conn {
	if tcp, ok := socket.(*net.TCPConn); ok && l.port == RESTPort {
		return &lingeringSocket{TCPConn: tcp, listener: l}
	}
	return socket
}

// waitForRoom reports whether socket was admitted. It gives up if the listener is closed.
func (l *limitedListener) waitForRoom(socket net.Conn) bool {
	for {
		if result := l.conns.admit(socket, l.port); result != delayConnection {
			return result == serveConnection
		}
		select {
		case <-time.After(admitInterval):
		case <-l.open.Done():
			return false
		}
	}
}

// Close implements [net.Listener].
func (l *limitedListener) Close() error {
	l.markClosed()
	return l.Listener.Close()
}
