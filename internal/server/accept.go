package server

import (
	"log/slog"
	"net"
	"time"

	"github.com/coordsvc/coordsvc/internal/openfiles"
)

// acceptLogPause is the minimum time between two warnings that a port can't accept connections.
const acceptLogPause = time.Minute

// A loggedListener logs a warning if it can't accept a connection because file descriptors have run out. We can't leave
// that warning to the servers: grpc-go logs nothing, and net/http logs up to 200 lines per second.
type loggedListener struct {
	net.Listener
	logger *slog.Logger
	// nextWarning is the earliest time for the next warning. It needs no lock, because a server calls Accept from only one
	// goroutine.
	nextWarning time.Time
}

// Accept implements [net.Listener]. It returns errors unchanged, because the servers check their type to decide whether
// to retry.
func (l *loggedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()

	shortage := openfiles.Shortage(err)
	if shortage != nil && !time.Now().Before(l.nextWarning) {
		l.nextWarning = time.Now().Add(acceptLogPause)
		l.logger.Warn("cannot accept new connections; "+openfiles.Advice, "address", l.Addr().String(), "error", shortage)
	}

	return conn, err
}
