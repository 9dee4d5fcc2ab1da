package server

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// An issuedCert holds a certificate and its private key.
type issuedCert struct {
	cert, key []byte // PEM
	pair      tls.Certificate
}

// issue returns a certificate for 127.0.0.1 that is signed by the given CA and expires after the given duration. The sans
// arguments are additional subject alternative names, either DNS names or URIs.
func issue(t testing.TB, ca *kafkatest.Authority, commonName string, good time.Duration, sans ...string) issuedCert {
	t.Helper()
	made := ca.IssueWith(func(template *x509.Certificate) {
		template.NotAfter = time.Now().Add(good)
		for _, san := range sans {
			if strings.Contains(san, "://") {
				u, err := url.Parse(san)
				require.NoError(t, err)
				template.URIs = append(template.URIs, u)
			} else {
				template.DNSNames = append(template.DNSNames, san)
			}
		}
	}, commonName, "127.0.0.1")

	made.CertPEM = bytes.TrimSuffix(made.CertPEM, ca.PEM)
	return issuedCert{cert: made.CertPEM, key: made.KeyPEM, pair: made.Pair(t)}
}

// A tlsDir imitates the directory in which Kubernetes mounts a Secret. Its files are symlinks into ..data, and ..data is a
// symlink to the directory with the current version.
type tlsDir struct {
	dir      string
	versions int
}

// newTLSDir creates a tlsDir that contains the given server certificate and client CAs.
func newTLSDir(t testing.TB, first issuedCert, clientCAs ...*kafkatest.Authority) *tlsDir {
	t.Helper()
	f := &tlsDir{dir: t.TempDir()}
	f.swap(t, first.cert, first.key, clientCAs...)
	for _, name := range []string{"tls.crt", "tls.key", "ca.crt"} {
		require.NoError(t, os.Symlink(filepath.Join("..data", name), filepath.Join(f.dir, name)))
	}
	return f
}

func (f *tlsDir) path(name string) string { return filepath.Join(f.dir, name) }

// swap atomically replaces the files with a new version and deletes the old version, as the kubelet does.
func (f *tlsDir) swap(t testing.TB, cert, key []byte, clientCAs ...*kafkatest.Authority) {
	t.Helper()
	old, _ := os.Readlink(f.path("..data"))
	f.versions++
	version := "..v" + string(rune('a'+f.versions))
	require.NoError(t, os.Mkdir(f.path(version), 0o700))
	var cas []byte
	for _, ca := range clientCAs {
		cas = append(cas, ca.PEM...)
	}
	for name, content := range map[string][]byte{"tls.crt": cert, "tls.key": key, "ca.crt": cas} {
		require.NoError(t, os.WriteFile(filepath.Join(f.path(version), name), content, 0o600))
	}
	require.NoError(t, os.Symlink(version, f.path("..data_tmp")))
	require.NoError(t, os.Rename(f.path("..data_tmp"), f.path("..data")))
	if old != "" {
		require.NoError(t, os.RemoveAll(f.path(old)))
	}
}

// enableTLS configures the server to use the certificate and key in this directory.
func (f *tlsDir) enableTLS(c *Config) {
	c.TLS = TLS{Enabled: true, CertFile: f.path("tls.crt"), KeyFile: f.path("tls.key")}
	c.ReloadInterval = reloadOften
}

// enableMutualTLS is like enableTLS, but also makes the server require client certificates.
func (f *tlsDir) enableMutualTLS(c *Config) {
	f.enableTLS(c)
	c.TLS.ClientCAFile = f.path("ca.crt")
}

const reloadOften = 20 * time.Millisecond

// A client calls a server over gRPC and REST, usually with TLS.
type client struct {
	grpc coordsvcv1.CoordinatorServiceClient
	conn *grpc.ClientConn
	http *http.Client
	rest string // the base URL of the REST port, such as https://127.0.0.1:1234
}

// connect returns a client that trusts ca and presents the given certificates. Each such client has its own connections.
func (r *runningServer) connect(t testing.TB, ca *kafkatest.Authority, shown ...tls.Certificate) *client {
	t.Helper()
	return r.connectWith(t, &tls.Config{RootCAs: ca.Pool(), Certificates: shown, MinVersion: tls.VersionTLS12})
}

func (r *runningServer) connectWith(t testing.TB, cfg *tls.Config) *client {
	t.Helper()
	conn, err := grpc.NewClient(r.GRPCAddr().String(), grpc.WithTransportCredentials(credentials.NewTLS(cfg)))
	require.NoError(t, err)
	transport := &http.Transport{TLSClientConfig: cfg.Clone(), ForceAttemptHTTP2: true}
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		require.NoError(t, conn.Close())
	})
	return &client{
		grpc: coordsvcv1.NewCoordinatorServiceClient(conn), conn: conn,
		http: &http.Client{Transport: transport}, rest: "https://" + r.HTTPAddr().String(),
	}
}

// get sends a GET request to the REST port. The headers are given as alternating names and values.
func (c *client) get(ctx context.Context, target string, headers ...string) (httpResponse, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.rest+target, nil)
	if err != nil {
		return httpResponse{}, err
	}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Add(headers[i], headers[i+1])
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return httpResponse{}, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return httpResponse{resp.StatusCode, resp.Header, text}, err
}

// sendRawTLS sends a raw HTTP request to the REST port over TLS, and returns the response.
func (r *runningServer) sendRawTLS(t testing.TB, ca *kafkatest.Authority, request string) httpResponse {
	t.Helper()
	c, err := tls.Dial("tcp", r.HTTPAddr().String(), &tls.Config{RootCAs: ca.Pool(), MinVersion: tls.VersionTLS12})
	require.NoError(t, err)
	defer c.Close()
	return sendRaw(t, c, request)
}

// sendRaw writes a raw HTTP request to c, and reads one response.
func sendRaw(t testing.TB, c net.Conn, request string) httpResponse {
	t.Helper()
	require.NoError(t, c.SetDeadline(time.Now().Add(10*time.Second)))
	_, err := io.WriteString(c, request)
	require.NoError(t, err)
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	require.NoError(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return httpResponse{resp.StatusCode, resp.Header, body}
}
