package connlimit

import (
	"crypto/tls"
	"net"
	"runtime"
)

// paceIfHTTP2 turns on the pacing in [lingeringSocket.Read] if socket uses HTTP/2. HTTP/1 needs none, because it carries
// one request at a time. The TLS handshake must be complete.
func paceIfHTTP2(socket net.Conn) {
	secured, ok := socket.(*tls.Conn)
	if !ok {
		return
	}
	if s, ok := secured.NetConn().(*lingeringSocket); ok {
		s.isPaced.Store(secured.ConnectionState().NegotiatedProtocol == "h2")
	}
}

// Read implements [net.Conn]. A paced socket first lets other goroutines run, so that the server works on the requests that
// it has before it reads more. Otherwise, clients that retry at once start requests faster than we refuse them, and
// thousands wait in memory, where no limit counts them yet.
//
// Read doesn't wait for any request to finish, because that request may need a body or a window update from this socket.
func (s *lingeringSocket) Read(p []byte) (int, error) {
	if s.isPaced.Load() {
		runtime.Gosched()
	}
	return s.TCPConn.Read(p)
}
