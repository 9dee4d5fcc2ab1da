package server

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"github.com/coordsvc/coordsvc/internal/auth"
	"github.com/coordsvc/coordsvc/internal/files/reload"
)

// access decides who may connect and call, over both gRPC and REST. It holds the TLS settings and the authenticator.
type access struct {
	auth    *auth.Authenticator
	tls     *reload.Value[tlsMaterial] // nil: TLS is off
	clients *reload.Value[auth.CAs]    // nil: clients need no certificate

	handshakes *handshakeLog
}

func newAccess(cfg Config, logger *slog.Logger) (*access, error) {
	a := &access{}
	var err error
	if cfg.TLS.Enabled {
		if a.tls, err = loadTLS(cfg.TLS, logger); err != nil {
			return nil, err
		}
		if cfg.TLS.ClientCAFile != "" {
			// The CA file is watched separately from the server's certificate, so that a mistake in one file doesn't
			// block the reload of the other.
			file := reload.File{Setting: "tls.client-ca-file", Path: cfg.TLS.ClientCAFile}
			if a.clients, err = auth.LoadCAs(file, logger); err != nil {
				return nil, err
			}
		}
	}

	a.handshakes = &handshakeLog{logger: logger, clients: a.clients}
	cfg.Auth.Certificates, cfg.Auth.Logger = cfg.TLS.ClientCAFile != "", logger
	if a.auth, err = auth.New(cfg.Auth); err != nil {
		return nil, err
	}
	return a, nil
}

// run periodically reloads the TLS files, the auth files and the OIDC issuer's signing keys, until ctx is done.
func (a *access) run(ctx context.Context, every time.Duration, logger *slog.Logger) {
	var running sync.WaitGroup
	running.Go(func() { a.auth.Run(ctx, every, logger) })
	if a.tls != nil {
		running.Go(func() { reload.Watch(ctx, every, logger, a.tls) })
	}
	if a.clients != nil {
		running.Go(func() { reload.Watch(ctx, every, logger, a.clients) })
	}
	running.Wait()
}

// identify authenticates a call by its client certificate and its Authorization header. Its error is an
// *auth.RefusalError.
func (a *access) identify(ctx context.Context, authorization []string) (auth.Caller, error) {
	presented := auth.Credentials{Authorization: authorization}
	if p, ok := peer.FromContext(ctx); ok {
		if info, ok := p.AuthInfo.(credentials.TLSInfo); ok {
			presented.TLS = &info.State
		}
	}
	if a.refusesCertificate(presented.TLS) {
		return auth.Caller{}, &auth.RefusalError{Kind: auth.Unauthenticated, Cause: auth.CauseCertificateRefused,
			Message: "the client certificate of this connection has expired, or coordsvc no longer trusts its CA; reconnect with a new certificate"}
	}
	return a.auth.Authenticate(ctx, presented)
}

// refusesCertificate reports whether the client certificate of a connection has expired, or has lost its CA, since the
// handshake. state is nil without TLS.
func (a *access) refusesCertificate(state *tls.ConnectionState) bool {
	return state != nil && a.clients != nil && !a.clients.Get().StillTrust(state.VerifiedChains)
}

// warnInsecure warns about secret files that every user can read, and about ports that are exposed without protection.
func (s *Server) warnInsecure() {
	secrets := []reload.File{{Setting: "auth.token-file", Path: s.cfg.Auth.TokenFile}}
	if s.cfg.TLS.Enabled {
		secrets = append(secrets, reload.File{Setting: "tls.key-file", Path: s.cfg.TLS.KeyFile})
	}
	for _, file := range secrets {
		if file.Path != "" && reload.ReadableByAll(file.Path) {
			s.logger.Warn("every user of this machine can read a secret; remove the permission (chmod o-r; in Kubernetes defaultMode: 0440)",
				"setting", file.Setting, "file", file.Path)
		}
	}
	s.warnExposed()
}

// warnExposed warns if the gRPC or REST port is reachable from other machines, and lacks TLS, authentication or both.
func (s *Server) warnExposed() {
	var exposed []string
	for _, l := range slices.Concat(s.grpcListeners, s.restListeners) {
		if tcp, ok := l.Addr().(*net.TCPAddr); !ok || !tcp.IP.IsLoopback() {
			exposed = append(exposed, l.Addr().String())
		}
	}
	encrypted, open := s.cfg.TLS.Enabled, s.cfg.TLS.ClientCAFile == "" && !s.cfg.Auth.Bearer()
	var lacks, risk string
	switch {
	case len(exposed) == 0 || encrypted && !open:
		return
	case !encrypted && open:
		lacks, risk = "without TLS and without authentication", "anyone who can reach these ports can look up keys, and anyone on the network path can read the responses"
	case open:
		lacks, risk = "without authentication", "anyone who can reach these ports can look up keys"
	default:
		lacks, risk = "without TLS", "anyone on the network path can read tokens and responses"
	}
	s.logger.Warn(fmt.Sprintf("listening on a non-loopback address %s: %s", lacks, risk), "addresses", exposed,
		"settings", "tls.enabled, tls.client-auth, auth.token-file, auth.oidc.issuer")
}
