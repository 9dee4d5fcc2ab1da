package app

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/server"
	"github.com/coordsvc/coordsvc/pool"
)

// A credentialProbe starts the part of the service that reads a credential.
type credentialProbe func(*testing.T, *rotation) usesVersion

// usesVersion reports whether the running service uses a version of the files.
type usesVersion func(*secretVersion) bool

func (r *rotation) brokerAuth() (func() *tls.Config, *pool.SASL) {
	secure, sasl, err := brokerAuth(r.settings.Kafka, r.logger)
	require.NoError(r.t, err)
	return secure, sasl
}

func sendsSecret(t *testing.T, r *rotation) usesVersion {
	_, sasl := r.brokerAuth()
	return func(v *secretVersion) bool {
		secret, err := sasl.Credential(t.Context())
		return err == nil && secret == v.secret
	}
}

func trustsBrokers(_ *testing.T, r *rotation) usesVersion {
	secure, _ := r.brokerAuth()
	var previous *secretVersion
	trusts := func(v *secretVersion) bool {
		_, err := v.pair.Leaf.Verify(x509.VerifyOptions{Roots: secure().RootCAs})
		return err == nil
	}
	return func(v *secretVersion) bool {
		if previous != nil && previous != v && trusts(previous) {
			return false
		}
		previous = v
		return trusts(v)
	}
}

func checksRevocations(_ *testing.T, r *rotation) usesVersion {
	secure, _ := r.brokerAuth()
	return func(v *secretVersion) bool {
		err := secure().VerifyConnection(tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{v.pair.Leaf, v.ca}}})
		return strings.Contains(fmt.Sprint(err), "revoked")
	}
}

func presentsCertificate(_ *testing.T, r *rotation) usesVersion {
	secure, _ := r.brokerAuth()
	return func(v *secretVersion) bool { return secure().Certificates[0].Leaf.Equal(v.pair.Leaf) }
}

// logsInToRealm needs no KDC, because each version has its own realm, which the error names.
func logsInToRealm(t *testing.T, r *rotation) usesVersion {
	conf := filepath.Join(t.TempDir(), "krb5.conf")
	r.write(conf, r.expand("[libdefaults]\ndns_lookup_kdc = false\ndns_canonicalize_hostname = false\ndefault_keytab_name = @/keytab\n"))
	r.settings.Kafka.SASL.Kerberos.ConfigFile = conf
	_, sasl := r.brokerAuth()
	return func(v *secretVersion) bool {
		_, err := sasl.Kerberos(t.Context(), "kafka.test")
		return strings.Contains(fmt.Sprint(err), "KDC for the realm "+v.realm)
	}
}

// A recordingEndpoint stands in for a token endpoint, AWS or an OIDC issuer. It refuses every request, so that the
// service has nothing to cache.
type recordingEndpoint struct {
	plainURL, tlsURL string
	version          atomic.Pointer[secretVersion] // supplies the endpoint's certificate
	last             atomic.Pointer[recordedRequest]
}

type recordedRequest struct {
	header  http.Header
	body    string
	version *secretVersion
}

func startRecordingEndpoint(t *testing.T) *recordingEndpoint {
	e := &recordingEndpoint{}
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		header := r.Header.Clone()
		header.Set("Host", r.Host)
		e.last.Store(&recordedRequest{header, string(body), e.version.Load()})
		w.Header().Set("Connection", "close")
		w.WriteHeader(http.StatusMethodNotAllowed) // after a 403, coordsvc would not send a password again
	})

	plain := httptest.NewServer(handler)
	t.Cleanup(plain.Close)
	secure := httptest.NewUnstartedServer(handler)
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return &tls.Config{Certificates: []tls.Certificate{e.version.Load().pair}}, nil
	}}
	secure.StartTLS()
	t.Cleanup(secure.Close)

	e.plainURL, e.tlsURL = plain.URL, secure.URL
	return e
}

// probeEndpoint begins a login for each check, and lets matches judge the last request that the endpoint got for it.
func probeEndpoint(t *testing.T, r *rotation, matches func(*recordedRequest, *secretVersion) bool) usesVersion {
	r.settings.Kafka.SASL.AWS.Region = "eu-west-1"
	_, sasl := r.brokerAuth()
	return func(v *secretVersion) bool {
		r.endpoint.last.Store(nil)
		if sasl.Sign != nil {
			_, _ = sasl.Sign(t.Context(), "kafka.test")
		} else {
			_, _ = sasl.Credential(t.Context())
		}
		request := r.endpoint.last.Load()
		return request != nil && matches(request, v)
	}
}

func requestsWithSecret(t *testing.T, r *rotation) usesVersion {
	return probeEndpoint(t, r, func(request *recordedRequest, v *secretVersion) bool {
		return strings.Contains(fmt.Sprint(request.header, request.body), v.secret)
	})
}

func trustsEndpoint(t *testing.T, r *rotation) usesVersion {
	return probeEndpoint(t, r, func(request *recordedRequest, v *secretVersion) bool { return request.version == v })
}

var awsAuthorization = regexp.MustCompile(`Credential=\w+/(.+), SignedHeaders=(.+), Signature=(.+)`)

// signsForSTS computes the request's AWS Signature Version 4, because the secret key itself is never sent.
func signsForSTS(t *testing.T, r *rotation) usesVersion {
	return probeEndpoint(t, r, func(request *recordedRequest, v *secretVersion) bool {
		parts := awsAuthorization.FindStringSubmatch(request.header.Get("Authorization"))
		scope, names, signature := parts[1], parts[2], parts[3]
		canonical := []byte("POST\n/\n\n")
		for name := range strings.SplitSeq(names, ";") {
			canonical = fmt.Appendf(canonical, "%s:%s\n", name, request.header.Get(name))
		}
		canonical = fmt.Appendf(canonical, "\n%s\n%x", names, sha256.Sum256([]byte(request.body)))
		toSign := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", request.header.Get("X-Amz-Date"), scope, sha256.Sum256(canonical))

		key := []byte("AWS4" + v.secret)
		for _, part := range append(strings.Split(scope, "/"), toSign) {
			mac := hmac.New(sha256.New, key)
			mac.Write([]byte(part))
			key = mac.Sum(nil)
		}
		return hex.EncodeToString(key) == signature
	})
}

// serve runs a server that implements no RPC, and returns the URL of its REST port.
func (r *rotation) serve() string {
	const anyPort = "127.0.0.1:0"
	cfg := serverConfig(r.settings)
	cfg.GRPCAddress, cfg.HTTPAddress, cfg.AdminAddress = anyPort, anyPort, anyPort
	cfg.ReloadInterval = 5 * time.Millisecond
	cfg.DrainDelay = 0
	s, err := server.New(cfg, coordsvcv1.UnimplementedCoordinatorServiceServer{}, func() bool { return true }, r.logger)
	require.NoError(r.t, err)
	require.NoError(r.t, s.Listen())

	stopped := make(chan error, 1)
	go func() { stopped <- s.Run(r.t.Context()) }()
	r.t.Cleanup(func() { require.NoError(r.t, <-stopped) })
	return "https://" + s.HTTPAddr().String()
}

func servesCaller(t *testing.T, r *rotation) usesVersion {
	url := r.serve() + "/v1/brokers"
	return func(v *secretVersion) bool {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		require.NoError(t, err)
		request.Header.Set("Authorization", "Bearer "+v.secret)
		secure := &tls.Config{RootCAs: v.roots, Certificates: []tls.Certificate{v.pair}}
		transport := &http.Transport{TLSClientConfig: secure, DisableKeepAlives: true}
		response, err := transport.RoundTrip(request)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		return response.StatusCode == http.StatusNotImplemented
	}
}

// trustsIssuer relies on the server to retry its fetch of the signing keys.
func trustsIssuer(_ *testing.T, r *rotation) usesVersion {
	r.serve()
	return func(v *secretVersion) bool {
		request := r.endpoint.last.Load()
		return request != nil && request.version == v
	}
}
