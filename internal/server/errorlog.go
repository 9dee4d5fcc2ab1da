package server

import (
	"bytes"
	"context"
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

// Write logs a line from net/http. Failed TLS handshakes go to the handshakeLog, and other problems of a single client are
// logged at debug level. A failure to accept connections is a warning, because file descriptors have probably run out.
// These warnings can't flood the log, because net/http pauses for up to a second after each such failure.
func (e httpErrors) Write(line []byte) (int, error) {
	text := string(bytes.TrimSpace(line))
	if failure, ok := strings.CutPrefix(text, "http: TLS handshake error from "); ok && e.handshakes != nil {
		peer, reason, _ := strings.Cut(failure, ": ")
		e.handshakes.failed("REST", peer, reason)
		return len(line), nil
	}
	level := slog.LevelDebug
	if strings.Contains(text, "Accept error") {
		level = slog.LevelWarn
	}
	e.logger.Log(context.Background(), level, text)
	return len(line), nil
}
