package server

import (
	"context"
	"log/slog"
	"strings"

	"github.com/coordsvc/coordsvc/internal/auth"
	"github.com/coordsvc/coordsvc/internal/files/reload"
	"github.com/coordsvc/coordsvc/internal/lograte"
)

// handshakeLog logs why the TLS handshakes of clients fail. A client sees only a TLS alert, so the operator must find
// the cause in our log. Because clients retry, each cause is logged at info level only once per minute.
// Repeated failures, and failures without a known cause, such as a port scan, are logged at debug level.
type handshakeLog struct {
	logger  *slog.Logger
	clients *reload.Value[auth.CAs] // nil if the server doesn't ask for client certificates
	logRate lograte.Limiter
}

// handshakeCauses maps the errors of crypto/tls to explanations for the operator. An error is recognized by a part of its
// message, because most of these errors have no type of their own.
var handshakeCauses = []struct{ text, cause string }{
	{"client didn't provide a certificate", "the client sent no certificate; it has none, or none from a CA in tls.client-ca-file"},
	{"signed by unknown authority", "the client's certificate is not from a CA in tls.client-ca-file, or the client does not send the intermediate CA certificates"},
	{"has expired or is not yet valid", "the client's certificate has expired or is not valid yet"},
	{"incompatible key usage", "the client's certificate is not valid for client authentication; its extended key usage lacks clientAuth"},
	{"remote error: tls: unknown certificate authority", "the client does not trust the CA of the certificate in tls.cert-file"},
	{"remote error: tls: expired certificate", "the client says that the certificate in tls.cert-file has expired"},
	{"remote error: tls: bad certificate", "the client refused the certificate in tls.cert-file; it needs a CA that the client trusts, and the host name as SAN"},
	{"remote error: tls: unknown certificate", "the client refused the certificate in tls.cert-file; it needs a CA that the client trusts, and the host name as SAN"},
	// When an OpenSSL client rejects our certificate in TLS 1.3, crypto/tls can't decrypt the client's alert, and reports
	// "bad record MAC" instead.
	{"local error: tls: bad record MAC", "the client probably refused the certificate in tls.cert-file; it needs a CA that the client trusts, and the host name as SAN"},
	{"no cipher suite supported by both", "the client supports no cipher that coordsvc accepts"},
	{"client offered only unsupported versions", "the client supports only TLS versions older than 1.2"},
	{"does not look like a TLS handshake", "the client does not use TLS"},
	{"sent an HTTP request to an HTTPS server", "the client does not use TLS"},
}

// failed logs a client's failed handshake, given the error message from crypto/tls.
func (l *handshakeLog) failed(protocol, peer, text string) {
	level, cause := slog.LevelDebug, l.explain(text)
	if cause != "" && l.logRate.Allow(cause) {
		level = slog.LevelInfo
	}
	l.logger.Log(context.Background(), level, "a client's TLS handshake failed", "protocol", protocol, "peer", peer, "cause", cause, "error", text)
}

func (l *handshakeLog) explain(text string) string {
	if l.clients != nil {
		if subject := l.clients.Get().ExpiredSubject(text); subject != "" {
			return "the CA certificate " + subject + " in tls.client-ca-file has expired"
		}
	}
	for _, known := range handshakeCauses {
		if strings.Contains(text, known.text) {
			return known.cause
		}
	}
	return ""
}
