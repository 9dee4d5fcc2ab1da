package connlimit

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// lingerSilence is how long a closing connection waits for more data from a client that hasn't closed its side.
	lingerSilence = time.Second
	// MaxReceiveTime is how long a client may take to send a body, and so how long a closing connection discards data.
	MaxReceiveTime = 20 * time.Second
	// maxLingerBytes limits how much data a closing connection discards, because reading it costs CPU time.
	maxLingerBytes = 64 << 20
)

// A lingeringSocket is a REST connection that lets the client finish sending before it closes (RFC 9112, section 9.6).
//
// We refuse many requests without reading their bodies, and closing a socket with unread data resets the connection. The
// client may then lose our response, and nginx takes the instance for dead. A handler can't prevent that, because net/http
// refuses a malformed request by itself.
type lingeringSocket struct {
	*net.TCPConn
	listener *limitedListener
	lingered sync.Once
	paced    atomic.Pointer[connection] // nil unless [lingeringSocket.Read] paces this socket
}

// Close implements [net.Conn].
func (s *lingeringSocket) Close() error {
	_ = s.CloseWrite()
	s.lingered.Do(s.linger)
	return s.TCPConn.Close()
}

// CloseWrite tells the client that nothing more follows. If the client may still be sending a body, it lingers first,
// because a TCP proxy such as nginx's would close both directions, and so reset the client's connection. We don't learn
// of the body of a malformed request, which net/http refuses by itself.
func (s *lingeringSocket) CloseWrite() error {
	if s.listener.conns.mayBeSending(s.TCPConn) {
		s.lingered.Do(s.linger)
	}
	return s.TCPConn.CloseWrite()
}

func (s *lingeringSocket) linger() {
	s.listener.conns.ConnState(s, http.StateIdle) // so that a client that never closes its side can be replaced
	discardInput(s.listener.open, s.TCPConn)
}

// discardInput reads until the client closes its side or falls silent, but no longer than MaxReceiveTime. It also gives up
// once ctx is done, so that it doesn't delay a stopping server.
func discardInput(ctx context.Context, socket net.Conn) {
	ctx, cancel := context.WithTimeout(ctx, MaxReceiveTime)
	defer cancel()

	input := io.LimitReader(socket, maxLingerBytes)
	buffer := make([]byte, 4<<10)
	for ctx.Err() == nil {
		_ = socket.SetReadDeadline(time.Now().Add(lingerSilence))
		if _, err := input.Read(buffer); err != nil {
			return
		}
	}
}
