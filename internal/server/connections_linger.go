package server

import (
	"net"
	"net/http"
	"time"
)

// lingerSilence is how long a closing connection waits for more data from a client that hasn't closed its side.
const lingerSilence = time.Second

// A lingeringSocket is a REST connection that lets the client finish sending before it closes (RFC 9112, section 9.6).
//
// We refuse many requests without reading their bodies, and closing a socket with unread data resets the connection. The
// client may then lose our response, and nginx takes the instance for dead. A handler can't prevent that, because net/http
// refuses a malformed request by itself.
type lingeringSocket struct {
	*net.TCPConn
	listener *limitedListener
}

// Close implements [net.Conn]. It doesn't wait once the listener is closed, because a stopping server closes its
// connections one after another.
func (s *lingeringSocket) Close() error {
	select {
	case <-s.listener.closed:
	default:
		s.listener.conns.followHTTP(s, http.StateIdle) // so that a client that never closes its side can be replaced
		_ = s.CloseWrite()
		discardInput(s.TCPConn)
	}
	return s.TCPConn.Close()
}

// discardInput reads until the client closes its side or falls silent, but no longer than any request may take to arrive.
func discardInput(socket net.Conn) {
	buffer := make([]byte, 4<<10)
	began := time.Now()
	for time.Since(began) < readBodyTimeout {
		_ = socket.SetReadDeadline(time.Now().Add(lingerSilence))
		if _, err := socket.Read(buffer); err != nil {
			return
		}
	}
}
