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
	// responseSlack is added to the time that the service may take to respond, to allow for network delays.
	responseSlack = 2 * time.Second
	// transferTime is the extra time for transferring a large call and its response over a slow link.
	transferTime = 2 * time.Minute
	maxRedirects = 5
)

// A DialFunc opens a connection to the service or to its proxy. If it is nil, the client dials over the real network.
type DialFunc func(ctx context.Context, network, address string) (net.Conn, error)

func (c *Client) newHTTPClient(secure *tls.Config, dial DialFunc) *http.Client {
	stepTimeout := max(c.timeout, responseSlack)
	if dial == nil {
		dial = dns.Dialer{Lookup: dns.LookupHost, LookupTimeout: stepTimeout, Timeout: stepTimeout}.DialContext
	}

	own := append(secure.Certificates, tls.Certificate{})[0] // the client certificate, or an empty one to send none
	secure.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		c.wantsCertificate.Store(true)
		return &own, nil
	}

	overtime := c.timeout / 5 // ok-to-stop and is-whole may run about this much longer than their timeout
	transport := &http.Transport{
		TLSClientConfig: secure, ForceAttemptHTTP2: true,
		TLSHandshakeTimeout: stepTimeout, ResponseHeaderTimeout: c.timeout + overtime + responseSlack,
		// Pings let the watch command notice a dead connection.
		HTTP2: &http.HTTP2Config{SendPingTimeout: stepTimeout, PingTimeout: stepTimeout},
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			// Without this deadline, net/http would wait a minute for the proxy to answer CONNECT.
			if c.route != "" && c.base.Scheme == "https" {
				_ = conn.SetReadDeadline(time.Now().Add(stepTimeout)) // fails only if conn is closed
			}
			return &watchedConn{Conn: conn, client: c}, nil
		},
	}
	envproxy.Use(transport)
	return &http.Client{Timeout: c.timeout + transferTime, CheckRedirect: c.checkRedirect, Transport: transport}
}

// checkRedirect follows a redirect only if it keeps the scheme, host, port and method. By default, net/http would also
// send the token to other ports and to subdomains.
func (c *Client) checkRedirect(next *http.Request, via []*http.Request) error {
	if next.URL.Scheme != c.base.Scheme || next.URL.Host != c.base.Host || next.Method != via[0].Method || len(via) > maxRedirects {
		return http.ErrUseLastResponse
	}
	return nil
}

// A watchedConn is a connection that detects whether the user gave the URL of the gRPC port instead of the REST port. It
// looks for the HTTP/2 SETTINGS frame that a gRPC server sends first. Without this check, net/http would log the frame's
// bytes or return one of several errors, depending on whether the client or the server writes first.
type watchedConn struct {
	net.Conn

	client *Client
	begun  bool
}

func (c *watchedConn) Read(p []byte) (int, error) {
	const settingsFrame = 4 // the frame type, which follows the 3-byte length
	n, err := c.Conn.Read(p)
	first := !c.begun
	c.begun = true
	if first {
		_ = c.SetReadDeadline(time.Time{}) // clear the deadline for the proxy's response to CONNECT, if one was set
	}
	if first && n > 3 && p[0] == 0 && p[1] == 0 && p[3] == settingsFrame {
		c.client.sawHTTP2.Store(true)
		return 0, errors.New("the server speaks only HTTP/2")
	}
	return n, err
}
