package server

import (
	"log/slog"
	"net"

	"github.com/coordsvc/coordsvc/internal/lograte"
	"github.com/coordsvc/coordsvc/internal/openfiles"
)

// A loggedListener logs a warning if it can't accept a connection because file descriptors have run out. We can't leave
// that warning to the servers: grpc-go logs nothing, and net/http logs up to 200 lines per second.
type loggedListener struct {
	net.Listener
	logger  *slog.Logger
	logRate lograte.Limiter
}

// Accept implements [net.Listener]. It returns errors unchanged, because the servers check their type to decide whether
// to retry.
func (l *loggedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()

	if shortage := openfiles.Shortage(err); shortage != nil {
		l.logRate.Warn(l.logger, "cannot accept new connections; "+openfiles.Advice, "address", l.Addr().String(), "error", shortage)
	}

	return conn, err
}
