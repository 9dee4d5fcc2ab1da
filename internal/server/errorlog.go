package server

import (
	"bytes"
	"log"
	"log/slog"
	"strings"
)

// errorLog returns a logger for net/http's own errors, which occur outside of handlers. If the port has no
// TLS, handshakes may be nil.
func errorLog(logger *slog.Logger, handshakes *handshakeLog) *log.Logger {
	return log.New(httpErrors{logger, handshakes}, "", 0)
}

type httpErrors struct {
	logger     *slog.Logger
	handshakes *handshakeLog
}

// Write logs a line from net/http. Failed TLS handshakes go to the handshakeLog. All other lines are logged at debug
// level, because they are about a single client, or repeat the listener's warning about file descriptors.
func (e httpErrors) Write(line []byte) (int, error) {
	text := string(bytes.TrimSpace(line))
	if failure, ok := strings.CutPrefix(text, "http: TLS handshake error from "); ok && e.handshakes != nil {
		peer, reason, _ := strings.Cut(failure, ": ")
		e.handshakes.failed("REST", peer, reason)
		return len(line), nil
	}

	e.logger.Debug(text)
	return len(line), nil
}
