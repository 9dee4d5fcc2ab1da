package server

import (
	"bytes"
	"crypto/tls"
	"log/slog"
	"net"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// The client gets only a terse TLS alert, so the server's log must say which side has to change its configuration.
func TestFailedTLSHandshakesAreLoggedWithTheirCause(t *testing.T) {
	ca, strangers := kafkatest.NewAuthority(t, "ca"), kafkatest.NewAuthority(t, "strangers")
	old := kafkatest.NewAuthorityUntil(t, time.Now().Add(-time.Minute), "old ca")
	r := start(t, &fakeService{}, newTLSDir(t, issue(t, ca, "server", time.Hour), ca, old).enableMutualTLS)
	r.level.Set(slog.LevelDebug)

	with := func(shown ...tls.Certificate) *tls.Config {
		return &tls.Config{RootCAs: ca.Pool(), Certificates: shown}
	}
	stranger := issue(t, strangers, "x", time.Hour).pair
	openSSL := &tls.Config{RootCAs: ca.Pool(), GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return &stranger, nil // like OpenSSL, send the certificate even if the server didn't ask for one from its CA
	}}

	for name, c := range map[string]struct {
		client *tls.Config
		cause  string
	}{
		"no certificate":                   {with(), "the client sent no certificate"},
		"from another CA":                  {with(stranger), "the client sent no certificate; it has none, or none from a CA in tls.client-ca-file"},
		"from another CA, sent anyway":     {openSSL, "the client's certificate is not from a CA in tls.client-ca-file"},
		"expired":                          {with(issue(t, ca, "x", -2*time.Minute).pair), "the client's certificate has expired or is not valid yet"},
		"from an expired CA":               {with(old.Issue("x").Pair(t)), `the CA certificate \"CN=old ca\" in tls.client-ca-file has expired`},
		"client does not trust the server": {&tls.Config{RootCAs: strangers.Pool()}, "the client refused the certificate in tls.cert-file"},
		"no common cipher": {&tls.Config{RootCAs: ca.Pool(), MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA}},
			"the client supports no cipher that coordsvc accepts"},
		"old TLS": {&tls.Config{RootCAs: ca.Pool(), MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11},
			"the client supports only TLS versions older than 1.2"},
	} {
		t.Run(name, func(t *testing.T) {
			for protocol, at := range map[string]net.Addr{"gRPC": r.GRPCAddr(), "REST": r.HTTPAddr()} {
				logStart := len(r.log.String())
				cfg := c.client.Clone()
				cfg.NextProtos = []string{"h2"}
				client, err := tls.Dial("tcp", at.String(), cfg)
				if err == nil { // in TLS 1.3, the client learns that its certificate was refused only when it reads
					_, err = client.Read(make([]byte, 1))
					client.Close()
				}
				require.Error(t, err)

				line := regexp.MustCompile(`"a client's TLS handshake failed","protocol":"` + protocol + `","peer":"127\.0\.0\.1:\d+","cause":"` + regexp.QuoteMeta(c.cause))
				eventually(t, func() bool { return line.MatchString(r.log.String()[logStart:]) })
			}
		})
	}

	require.Equal(t, 1, strings.Count(r.log.String(), "a CA certificate has expired"), "the server must warn about the expired CA at startup")
}

// Handshakes can fail very often, because clients retry and anybody can connect. So the server logs each known cause at
// info level at most once per minute. It logs repeats, and failures without a known cause (such as EOF), at debug level.
func TestFailedTLSHandshakesDoNotFloodTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log := &handshakeLog{logger: slog.New(slog.NewTextHandler(&out, nil))}
		for range 5 {
			log.failed("gRPC", "a:1", "tls: client didn't provide a certificate")
			log.failed("gRPC", "a:1", "remote error: tls: bad certificate")
			log.failed("gRPC", "a:1", "EOF")
		}
		require.Equal(t, 2, strings.Count(out.String(), "\n"), out.String())
		time.Sleep(time.Minute)
		log.failed("gRPC", "a:1", "tls: client didn't provide a certificate")
		require.Equal(t, 3, strings.Count(out.String(), "\n"), out.String())
		log.failed("REST", "a:1", "local error: tls: bad record MAC") // curl causes this error if it doesn't trust our CA
		require.Contains(t, out.String(), "the client probably refused the certificate in tls.cert-file")
	})
}
