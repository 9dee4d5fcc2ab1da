package server

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// servedSerial returns the serial number of the certificate that the server presents at the given address.
func servedSerial(t testing.TB, at net.Addr, ca *kafkatest.Authority, protocol string) string {
	t.Helper()
	c, err := tls.Dial("tcp", at.String(), &tls.Config{RootCAs: ca.Pool(), NextProtos: []string{protocol}, MinVersion: tls.VersionTLS12})
	require.NoError(t, err)
	defer c.Close()
	require.Equal(t, protocol, c.ConnectionState().NegotiatedProtocol)
	return c.ConnectionState().PeerCertificates[0].SerialNumber.String()
}

// eventually waits up to 10 seconds for the condition to become true, and fails the test otherwise.
func eventually(t testing.TB, condition func() bool) {
	t.Helper()
	require.Eventually(t, condition, 10*time.Second, 5*time.Millisecond)
}

func TestServerCertificateIsReloadedOnGRPCAndRESTPorts(t *testing.T) {
	ca := kafkatest.NewAuthority(t, "ca")
	first := issue(t, ca, "server", time.Hour)
	folder := newTLSDir(t, first)
	r := start(t, &fakeService{}, folder.enableTLS)
	serial := func(i issuedCert) string { return i.pair.Leaf.SerialNumber.String() }
	shows := func(want issuedCert) bool {
		return servedSerial(t, r.GRPCAddr(), ca, "h2") == serial(want) &&
			servedSerial(t, r.HTTPAddr(), ca, "http/1.1") == serial(want)
	}
	require.True(t, shows(first))
	old := r.connect(t, ca) // this client connects before the reloads, and must keep working after them
	ask := func() {
		t.Helper()
		_, err := old.grpc.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: "a"})
		require.NoError(t, err)
		got, err := old.get(t.Context(), "/v1/coordinators/GROUP/a")
		require.NoError(t, err)
		require.Equal(t, 200, got.status)
	}
	ask()

	second := issue(t, ca, "server", 2*time.Hour)
	folder.swap(t, second.cert, second.key)
	eventually(t, func() bool { return shows(second) })

	folder.swap(t, []byte("no certificate"), second.key) // the server must keep the last valid certificate
	eventually(t, func() bool { return strings.Contains(r.log.String(), "changed files cannot be used") })
	require.True(t, shows(second))
	require.Contains(t, r.log.String(), `"error":"tls.cert-file: `)

	third := issue(t, ca, "server", 3*time.Hour)
	folder.swap(t, third.cert, third.key)
	eventually(t, func() bool { return shows(third) })
	ask()

	c, ok := r.Certificate()
	require.True(t, ok)
	require.WithinDuration(t, time.Now().Add(3*time.Hour), c.NotAfter, time.Minute)
	require.Equal(t, 1, strings.Count(r.log.String(), "changed files cannot be used"), "the invalid certificate must be logged only once")
	require.Equal(t, 2, strings.Count(r.log.String(), "reloaded the changed files"))
}

func TestServerRejectsInvalidTLSSettingsAndFilesAtStartup(t *testing.T) {
	ca := kafkatest.NewAuthority(t, "ca")
	good, other := issue(t, ca, "server", time.Hour), issue(t, ca, "other", time.Hour)
	dir := t.TempDir()
	file := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, content, 0o600))
		return path
	}
	cert, key := file("cert", good.cert), file("key", good.key)
	otherKey, empty, garbage := file("other-key", other.key), file("empty", nil), file("garbage", []byte("garbage"))
	encrypted := file("encrypted", []byte("-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n"))
	missing := filepath.Join(dir, "missing")

	for name, c := range map[string]struct {
		tls  TLS
		says []string
	}{
		"missing certificate":         {TLS{CertFile: missing, KeyFile: key}, []string{"tls.cert-file", missing, "no such file"}},
		"missing key":                 {TLS{CertFile: cert, KeyFile: missing}, []string{"tls.key-file", missing, "no such file"}},
		"directory instead of a file": {TLS{CertFile: dir, KeyFile: key}, []string{"tls.cert-file", dir, "is not a file"}},
		"empty certificate":           {TLS{CertFile: empty, KeyFile: key}, []string{"tls.cert-file", empty, "no certificate in PEM format"}},
		"garbage":                     {TLS{CertFile: garbage, KeyFile: key}, []string{"tls.cert-file", garbage, "no certificate in PEM format"}},
		"garbage key":                 {TLS{CertFile: cert, KeyFile: garbage}, []string{"tls.key-file", garbage, "no private key in PEM format"}},
		"encrypted key":               {TLS{CertFile: cert, KeyFile: encrypted}, []string{"tls.key-file", encrypted, "is encrypted"}},
		"key of another certificate":  {TLS{CertFile: cert, KeyFile: otherKey}, []string{"tls.key-file", otherKey, cert, "does not match"}},
		"swapped":                     {TLS{CertFile: key, KeyFile: cert}, []string{"tls.cert-file", key}},
		"missing client CA":           {TLS{CertFile: cert, KeyFile: key, ClientCAFile: missing}, []string{"tls.client-ca-file", missing}},
		"empty client CA":             {TLS{CertFile: cert, KeyFile: key, ClientCAFile: empty}, []string{"tls.client-ca-file", empty, "no certificate"}},
		"key in the client CA":        {TLS{CertFile: cert, KeyFile: key, ClientCAFile: key}, []string{"tls.client-ca-file", key, "no certificate"}},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := DefaultConfig()
			cfg.TLS = c.tls
			cfg.TLS.Enabled = true

			s, err := New(cfg, &fakeService{}, func() bool { return true }, nil)
			require.Nil(t, s)
			for _, text := range c.says {
				require.ErrorContains(t, err, text)
			}
		})
	}
}

func TestTLSPortsRejectPlaintextAndOldTLSVersions(t *testing.T) {
	ca := kafkatest.NewAuthority(t, "ca")
	r := start(t, &fakeService{}, newTLSDir(t, issue(t, ca, "server", time.Hour)).enableTLS)

	t.Run("plaintext gRPC", func(t *testing.T) {
		_, err := r.grpc.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: "a"})
		require.Equal(t, codes.Unavailable, status.Code(err))
	})
	t.Run("plain HTTP", func(t *testing.T) {
		got := r.do(t, "GET", "/v1/brokers", "")
		require.Equal(t, 400, got.status)
		require.Contains(t, string(got.body), "HTTPS")
	})
	t.Run("neither TLS nor HTTP", func(t *testing.T) {
		c, err := net.Dial("tcp", r.HTTPAddr().String())
		require.NoError(t, err)
		defer c.Close()
		require.NoError(t, c.SetDeadline(time.Now().Add(10*time.Second)))
		_, err = c.Write([]byte("\x00\x00\x00\x10\x00\x12\x00\x03"))
		require.NoError(t, err)
		got, err := io.ReadAll(c)
		require.NotErrorIs(t, err, os.ErrDeadlineExceeded, "the server must close the connection")
		require.NotContains(t, string(got), "HTTP")
	})
	t.Run("old TLS", func(t *testing.T) {
		for _, at := range []net.Addr{r.GRPCAddr(), r.HTTPAddr()} {
			_, err := tls.Dial("tcp", at.String(), &tls.Config{RootCAs: ca.Pool(), MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11})
			require.ErrorContains(t, err, "protocol version")
		}
	})
	t.Run("the admin port stays plaintext", func(t *testing.T) {
		require.Equal(t, 200, r.doAt(t, r.AdminAddr(), "GET", "/readyz", "").status)
	})
}

func TestRESTErrorResponsesAreJSONOnTLSConnections(t *testing.T) {
	ca := kafkatest.NewAuthority(t, "ca")
	r := start(t, &fakeService{}, newTLSDir(t, issue(t, ca, "server", time.Hour)).enableTLS)
	for request, want := range map[string]int{
		"GET / HTTP/1.1\r\nHost: x\r\nA: " + strings.Repeat("a", maxHeaderBytes+8<<10) + "\r\n\r\n":          431,
		"GET /nothing HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n":                                      404,
		"DELETE /v1/brokers HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n":                                405,
		"POST /v1/coordinators:find HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{}": 415,
	} {
		got := r.sendRawTLS(t, ca, request)
		require.Equal(t, want, got.status, "%.60q: %s", request, got.body)
		require.Equal(t, "application/json", got.header.Get("Content-Type"), "%.60q", request)
		require.NotNil(t, got.json(t)["details"])
	}
}

// The timeout for reading headers also applies to the TLS handshake.
func TestConnectionsThatNeverStartTheTLSHandshakeAreClosed(t *testing.T) {
	t.Parallel()
	ca := kafkatest.NewAuthority(t, "ca")
	r := start(t, &fakeService{}, newTLSDir(t, issue(t, ca, "server", time.Hour)).enableTLS, shortHeaderTimeout)
	for _, at := range []net.Addr{r.GRPCAddr(), r.HTTPAddr()} {
		c, err := net.Dial("tcp", at.String())
		require.NoError(t, err)
		defer c.Close()
		require.NoError(t, c.SetDeadline(time.Now().Add(readHeaderTimeout+5*time.Second)))
		_, err = io.ReadAll(c)
		var timeout net.Error
		if err != nil {
			require.NotErrorAs(t, err, &timeout, "the server must close the connection before the client's deadline")
		}
	}
}

func TestOnlyClientCertificatesWithAnAllowedSubjectAreAccepted(t *testing.T) {
	ca, strangers := kafkatest.NewAuthority(t, "ca"), kafkatest.NewAuthority(t, "strangers")
	folder := newTLSDir(t, issue(t, ca, "server", time.Hour), ca)
	r := start(t, &fakeService{}, folder.enableMutualTLS, func(c *Config) {
		c.Auth.AllowedSubjects = []string{"orders", "Payments.example", "spiffe://prod.example/ns/*"}
	})

	for name, c := range map[string]struct {
		shown  []tls.Certificate
		caller string // the client's identity in the server's log; empty if the client is rejected
		fails  bool   // the TLS handshake fails
	}{
		"no certificate":             {fails: true},
		"another CA":                 {shown: []tls.Certificate{issue(t, strangers, "orders", time.Hour).pair}, fails: true},
		"expired":                    {shown: []tls.Certificate{issue(t, ca, "orders", -time.Minute).pair}, fails: true},
		"common name":                {shown: []tls.Certificate{issue(t, ca, "orders", time.Hour).pair}, caller: "cert:orders"},
		"DNS name":                   {shown: []tls.Certificate{issue(t, ca, "x", time.Hour, "payments.EXAMPLE").pair}, caller: "cert:payments.example"},
		"SPIFFE id":                  {shown: []tls.Certificate{issue(t, ca, "", time.Hour, "spiffe://prod.example/ns/a").pair}, caller: "cert:spiffe://prod.example/ns/a"},
		"other SPIFFE id":            {shown: []tls.Certificate{issue(t, ca, "", time.Hour, "spiffe://prod.example/no").pair}},
		"other trust domain":         {shown: []tls.Certificate{issue(t, ca, "", time.Hour, "spiffe://prod.example.evil/ns/a").pair}},
		"SPIFFE id as a CN":          {shown: []tls.Certificate{issue(t, ca, "spiffe://prod.example/ns/a", time.Hour).pair}},
		"allowed name with a suffix": {shown: []tls.Certificate{issue(t, ca, "orders.evil", time.Hour).pair}},
		"no name":                    {shown: []tls.Certificate{issue(t, ca, "", time.Hour).pair}},
		"allowed name as a DNS SAN":  {shown: []tls.Certificate{issue(t, ca, "", time.Hour, "orders").pair}, caller: "cert:orders"},
	} {
		t.Run(name, func(t *testing.T) {
			from := r.connect(t, ca, c.shown...)
			_, overGRPC := from.grpc.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: "a"})
			got, overREST := from.get(t.Context(), "/v1/coordinators/GROUP/a")

			switch {
			case c.fails:
				require.Equal(t, codes.Unavailable, status.Code(overGRPC))
				require.Error(t, overREST)
			case c.caller == "":
				require.NoError(t, overREST)
				require.Equal(t, codes.PermissionDenied, status.Code(overGRPC))
				require.Equal(t, "PERMISSION_DENIED", reasonOf(overGRPC))
				require.Equal(t, http.StatusForbidden, got.status)
				require.Equal(t, status.Convert(overGRPC).Message(), requireStatus(t, got, "PERMISSION_DENIED").Message())
			default:
				require.NoError(t, overGRPC)
				require.NoError(t, overREST)
				require.Equal(t, 200, got.status, "%s", got.body)
				require.Equal(t, 2, strings.Count(r.log.String(), `"caller":"`+c.caller+`"`))
			}

			if c.caller == "cert:orders" { // two cases count this caller's log lines, so the later case needs an empty log
				r.log.Reset()
			}
		})
	}
}

// A certificate with two SPIFFE ids is invalid, even if both ids would be allowed to call.
func TestClientCertificateWithTwoSPIFFEIDsIsRefused(t *testing.T) {
	ca := kafkatest.NewAuthority(t, "ca")
	r := start(t, &fakeService{}, newTLSDir(t, issue(t, ca, "server", time.Hour), ca).enableMutualTLS)
	one, two := "spiffe://prod.example/a", "spiffe://prod.example/b"
	got, err := r.connect(t, ca, issue(t, ca, "", time.Hour, one, "https://prod.example/a").pair).get(t.Context(), "/v1/coordinators/GROUP/a")
	require.NoError(t, err)
	require.Equal(t, 200, got.status)

	from := r.connect(t, ca, issue(t, ca, "", time.Hour, one, two).pair)
	got, err = from.get(t.Context(), "/v1/coordinators/GROUP/a")
	require.NoError(t, err)
	require.Equal(t, 401, got.status)
	require.Contains(t, requireStatus(t, got, "UNAUTHENTICATED").Message(), "the client certificate has 2 SPIFFE ids")
	_, err = from.grpc.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: "a"})
	require.Equal(t, codes.Unauthenticated, status.Code(err))
}

// A client whose TLS handshake fails has not sent an HTTP request, so the log must not say that a request was refused.
func TestFailedTLSHandshakesAreNotLoggedAsRefusedRequests(t *testing.T) {
	ca := kafkatest.NewAuthority(t, "ca")
	r := start(t, &fakeService{}, newTLSDir(t, issue(t, ca, "server", time.Hour), ca).enableMutualTLS)
	for name, trusted := range map[string]*x509.CertPool{
		"without a certificate":            ca.Pool(),
		"client does not trust the server": kafkatest.NewAuthority(t, "another").Pool(),
	} {
		c, err := net.Dial("tcp", r.HTTPAddr().String())
		require.NoError(t, err)
		defer c.Close()
		require.NoError(t, c.SetDeadline(time.Now().Add(10*time.Second)))
		over := tls.Client(c, &tls.Config{RootCAs: trusted, ServerName: "127.0.0.1"})
		_, err = io.ReadAll(over)
		require.Error(t, err, name)
		_, _ = io.ReadAll(c) // wait until the server closes the connection
		require.NotContains(t, r.log.String(), "request refused", name)
	}
}

// After a CA is removed from the file, its clients are refused, even on connections that are already open.
func TestClientCAFileIsReloadedWhenItChanges(t *testing.T) {
	t.Parallel()
	ca, second := kafkatest.NewAuthority(t, "ca"), kafkatest.NewAuthority(t, "second")
	server := issue(t, ca, "server", time.Hour)
	folder := newTLSDir(t, server, ca)
	r := start(t, &fakeService{}, folder.enableMutualTLS)
	old, fresh := r.connect(t, ca, issue(t, ca, "old", time.Hour).pair), r.connect(t, ca, issue(t, second, "fresh", time.Hour).pair)
	ask := func(c *client) (overGRPC error, overREST httpResponse, restErr error) {
		_, overGRPC = c.grpc.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: "a"})
		overREST, restErr = c.get(t.Context(), "/v1/coordinators/GROUP/a")
		return overGRPC, overREST, restErr
	}
	overGRPC, overREST, err := ask(old)
	require.NoError(t, overGRPC)
	require.NoError(t, err)
	require.Equal(t, 200, overREST.status)
	_, _, err = ask(fresh)
	require.Error(t, err)

	folder.swap(t, server.cert, server.key, ca, second)
	eventually(t, func() bool { overGRPC, _, err := ask(fresh); return overGRPC == nil && err == nil })

	folder.swap(t, []byte("no certificate"), server.key, second) // removing a CA must work even if the server's certificate is invalid
	eventually(t, func() bool { overGRPC, _, _ := ask(old); return status.Code(overGRPC) == codes.Unauthenticated })
	_, overREST, err = ask(old)
	require.NoError(t, err, "the connection is still open")
	require.Equal(t, 401, overREST.status)
	require.Equal(t, "CERTIFICATE_NO_LONGER_ACCEPTED", errorInfoOf(requireStatus(t, overREST, "UNAUTHENTICATED")).GetMetadata()["cause"])
	_, _, err = ask(r.connect(t, ca, issue(t, ca, "old", time.Hour).pair))
	require.Error(t, err, "a new connection must be refused")
	overGRPC, overREST, err = ask(fresh)
	require.NoError(t, overGRPC)
	require.NoError(t, err)
	require.Equal(t, 200, overREST.status)
}

// A CA that renews its certificate but keeps its key is still the same CA, so the server must keep trusting its clients.
func TestOpenConnectionsSurviveTheRenewalOfAClientCA(t *testing.T) {
	ca := kafkatest.NewAuthority(t, "ca")
	renewed, server := ca.Renewed(), issue(t, ca, "server", time.Hour)
	require.NotEqual(t, ca.PEM, renewed.PEM)
	folder := newTLSDir(t, server, ca)
	r := start(t, &fakeService{}, folder.enableMutualTLS)
	open := r.connect(t, ca, issue(t, ca, "open", time.Hour).pair)
	ask := func() {
		t.Helper()
		_, err := open.grpc.GetCoordinator(t.Context(), &coordsvcv1.GetCoordinatorRequest{Key: "a"})
		require.NoError(t, err)
		got, err := open.get(t.Context(), "/v1/coordinators/GROUP/a")
		require.NoError(t, err)
		require.Equal(t, 200, got.status, "%s", got.body)
	}
	ask()
	folder.swap(t, server.cert, server.key, renewed)
	eventually(t, func() bool { return strings.Contains(r.log.String(), "reloaded the changed files") })
	ask()
}
