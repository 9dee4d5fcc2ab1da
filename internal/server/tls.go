package server

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/coordsvc/coordsvc/internal/files/pemfile"
	"github.com/coordsvc/coordsvc/internal/files/reload"
)

// TLS configures TLS on the gRPC and the REST port. The admin port has none, so that probes
// always work.
type TLS struct {
	Enabled bool
	// CertFile contains the certificate and any intermediate certificates, and KeyFile contains the private key.
	CertFile, KeyFile string
	// ClientCAFile contains the CAs for client certificates. If it is set, every client must present a certificate.
	// It needs Enabled, which package config has checked.
	ClientCAFile string
}

// tlsMaterial is what parseTLS builds from the certificate file and the key file.
type tlsMaterial struct {
	grpc, rest *tls.Config
	leaf       *x509.Certificate
}

// loadTLS reads the certificate and the key. It returns an error if they are missing or invalid, because the server must
// not start without the TLS that was asked for.
func loadTLS(cfg TLS, logger *slog.Logger) (*reload.Value[tlsMaterial], error) {
	files := []reload.File{{Setting: "tls.cert-file", Path: cfg.CertFile}, {Setting: "tls.key-file", Path: cfg.KeyFile}}
	return reload.Load(files, func(contents [][]byte) (*tlsMaterial, error) { return parseTLS(files, contents, logger) })
}

func parseTLS(files []reload.File, contents [][]byte, logger *slog.Logger) (*tlsMaterial, error) {
	certificate, err := pemfile.KeyPair(files[0], files[1], contents[0], contents[1])
	if err != nil {
		return nil, err
	}
	warnUnusable(certificate, logger.With("setting", files[0].Setting, "file", files[0].Path))
	m := &tlsMaterial{leaf: certificate.Leaf}
	m.grpc = &tls.Config{
		Certificates: []tls.Certificate{certificate},
		MinVersion:   tls.VersionTLS12,
		NextProtos:   []string{"h2"},
	}
	m.rest = m.grpc.Clone()
	m.rest.NextProtos = []string{"h2", "http/1.1"}
	return m, nil
}

// warnUnusable warns about a certificate that clients will probably refuse.
func warnUnusable(certificate tls.Certificate, logger *slog.Logger) {
	if leaf := certificate.Leaf; len(leaf.DNSNames)+len(leaf.IPAddresses)+len(leaf.URIs) == 0 {
		logger.Warn("clients will refuse the certificate: it has no subject alternative name (SAN)", "subject", leaf.Subject.String())
	}
	for i, der := range certificate.Certificate {
		c, err := x509.ParseCertificate(der)
		if err != nil || time.Now().Before(c.NotAfter) {
			continue
		}
		which := "it has expired"
		if i > 0 {
			which = "a CA certificate in its chain has expired"
		}
		logger.Warn("clients will refuse the certificate: "+which, "subject", c.Subject.String(), "not_after", c.NotAfter)
	}
}

// reloadingTLSConfig returns a tls.Config that gives each new connection the most recently loaded certificate and CAs.
func (a *access) reloadingTLSConfig(pick func(*tlsMaterial) *tls.Config) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			config := pick(a.tls.Get())
			if a.clients != nil {
				config = config.Clone()
				config.ClientCAs = a.clients.Get().Pool
				config.ClientAuth = tls.RequireAndVerifyClientCert
				config.SessionTicketsDisabled = true // no resumption, so every connection is fully checked against the current CAs
			}
			return config, nil
		},
	}
}

func (a *access) grpcCredentials() credentials.TransportCredentials {
	if a.tls == nil {
		return insecure.NewCredentials()
	}
	return loggedHandshakes{credentials.NewTLS(a.reloadingTLSConfig(func(m *tlsMaterial) *tls.Config { return m.grpc })), a.handshakes}
}

// loggedHandshakes logs the failed TLS handshakes of gRPC clients. For REST clients, httpErrors does that.
type loggedHandshakes struct {
	credentials.TransportCredentials
	log *handshakeLog
}

func (l loggedHandshakes) ServerHandshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	secured, info, err := l.TransportCredentials.ServerHandshake(c)
	if err != nil {
		l.log.failed("gRPC", c.RemoteAddr().String(), err.Error())
	}
	return secured, info, err
}

// restTLS returns the TLS configuration of the REST port, or nil if TLS is off.
func (a *access) restTLS() *tls.Config {
	if a.tls == nil {
		return nil
	}
	return a.reloadingTLSConfig(func(m *tlsMaterial) *tls.Config { return m.rest })
}

// Certificate returns the certificate in use. If TLS is off, ok is false.
func (s *Server) Certificate() (c *x509.Certificate, ok bool) {
	if s.access.tls == nil {
		return nil, false
	}
	return s.access.tls.Get().leaf, true
}
