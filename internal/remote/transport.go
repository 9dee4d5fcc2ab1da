package remote

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/internal/envproxy"
)

const (
	// responseSlack is the time for the network, on top of the time that the service may take.
	responseSlack = 2 * time.Second
	// transferTime is the time for a long request and its response on a slow link.
	transferTime = 2 * time.Minute
	maxRedirects = 5
)

// A DialFunc opens a connection to the service or to its proxy. Nil means real sockets.
type DialFunc func(ctx context.Context, network, address string) (net.Conn, error)

func (c *Client) newHTTPClient(secure *tls.Config, dial DialFunc) *http.Client {
	step := max(c.timeout, responseSlack)
	if dial == nil {
		dial = dns.Dialer{Lookup: dns.LookupHost, LookupTimeout: step, Timeout: step}.DialContext
	}
	if secure != nil {
		own := append(secure.Certificates, tls.Certificate{})[0] // an empty one means none
		secure.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			c.wantsCertificate.Store(true)
			return &own, nil
		}
	}
	overtime := c.timeout / 5 // a verdict may take this much longer than its timeout
	transport := &http.Transport{
		TLSClientConfig: secure, ForceAttemptHTTP2: true,
		TLSHandshakeTimeout: step, ResponseHeaderTimeout: c.timeout + overtime + responseSlack,
		HTTP2: &http.HTTP2Config{SendPingTimeout: step, PingTimeout: step}, // watch must not keep a dead connection
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			if c.route != "" && c.base.Scheme == "https" { // net/http would wait a minute for the tunnel
				_ = conn.SetReadDeadline(time.Now().Add(step)) // fails only if conn is closed
			}
			return &watchedConn{Conn: conn, client: c}, nil
		},
	}
	envproxy.Use(transport)
	return &http.Client{Timeout: c.timeout + transferTime, CheckRedirect: c.checkRedirect, Transport: transport}
}

// checkRedirect follows a redirect only on the same port of the same host. net/http would also give
// the token to other ports and to subdomains.
func (c *Client) checkRedirect(next *http.Request, via []*http.Request) error {
	if next.URL.Scheme != c.base.Scheme || next.URL.Host != c.base.Host || next.Method != via[0].Method || len(via) > maxRedirects {
		return http.ErrUseLastResponse
	}
	return nil
}

// A watchedConn recognizes a gRPC server, which begins with a SETTINGS frame of HTTP/2. net/http would
// log these bytes, or return one of several errors, depending on who writes first.
type watchedConn struct {
	net.Conn

	client *Client
	begun  bool
}

func (c *watchedConn) Read(p []byte) (int, error) {
	const settingsFrame = 4 // follows the length, which has 3 bytes
	n, err := c.Conn.Read(p)
	first := !c.begun
	c.begun = true
	if first {
		_ = c.SetReadDeadline(time.Time{}) // the proxy has responded
	}
	if first && n > 3 && p[0] == 0 && p[1] == 0 && p[3] == settingsFrame {
		c.client.sawHTTP2.Store(true)
		return 0, errors.New("the server speaks only HTTP/2")
	}
	return n, err
}
