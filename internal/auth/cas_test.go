package auth

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/files/reload"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// A connection can stay open for longer than the certificates of its handshake are valid.
func TestClientIsNoLongerTrustedOnceItsCertificateOrCAExpires(t *testing.T) {
	for name, life := range map[string]struct{ client, ca time.Duration }{
		"the client certificate": {client: time.Hour, ca: 2 * time.Hour},
		"the CA certificate":     {client: 2 * time.Hour, ca: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				authority := kafkatest.NewAuthorityUntil(t, time.Now().Add(life.ca), "clients")
				client := authority.IssueUntil(time.Now().Add(life.client), "billing").Pair(t).Leaf
				path := filepath.Join(t.TempDir(), "ca.pem")
				require.NoError(t, os.WriteFile(path, authority.PEM, 0o600))
				loaded, err := LoadCAs(reload.File{Setting: "tls.client-ca-file", Path: path}, slog.New(slog.DiscardHandler))
				require.NoError(t, err)
				cas := loaded.Get()
				chains, err := client.Verify(x509.VerifyOptions{Roots: cas.Pool, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
				require.NoError(t, err)

				time.Sleep(time.Hour)
				require.True(t, cas.StillTrust(chains), "the certificates are valid up to and including their expiry time")
				time.Sleep(time.Second)
				require.False(t, cas.StillTrust(chains))
			})
		})
	}
}

// The TLS handshake should refuse these connections, but the check of each call must not depend on that.
func TestCallerWithoutAVerifiedCertificateIsRefused(t *testing.T) {
	a := authenticatorOf(t, Config{Certificates: true})
	chain := []*x509.Certificate{{DNSNames: []string{"orders"}}}
	for name, state := range map[string]*tls.ConnectionState{
		"plaintext":      nil,
		"not verified":   {PeerCertificates: chain},
		"no certificate": {VerifiedChains: [][]*x509.Certificate{chain}},
	} {
		_, err := a.Authenticate(t.Context(), Credentials{TLS: state})
		require.ErrorContains(t, err, "no client certificate", name)
	}

	var cas CAs
	require.False(t, cas.StillTrust(nil))
	require.False(t, cas.StillTrust([][]*x509.Certificate{{}}))
}
