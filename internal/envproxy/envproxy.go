// Package envproxy chooses the HTTP proxy from the environment, and names it in errors.
//
// A proxy's failure can look like a failure of the server behind it. Naming the proxy in the error keeps the user from
// changing the wrong setting.
package envproxy

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"

	"golang.org/x/net/http/httpproxy"

	"github.com/coordsvc/coordsvc/internal/plaintext"
)

// A proxy is the HTTP proxy that an environment variable selects for one target URL.
type proxy struct {
	url      *url.URL
	variable string
	target   *url.URL
}

// choose returns the proxy for target, or nil if there is none.
func choose(target *url.URL) *proxy {
	at, err := httpproxy.FromEnvironment().ProxyFunc()(target)
	if at == nil || err != nil { // err means that we run as a CGI program, which must not trust HTTP_PROXY
		return nil
	}
	variable := target.Scheme + "_proxy" // httpproxy prefers the lowercase variable
	if os.Getenv(variable) == "" {
		variable = strings.ToUpper(variable)
	}
	return &proxy{url: at, variable: variable, target: target}
}

func chooseFor(target string) *proxy {
	u, err := url.Parse(target)
	if err != nil {
		return nil
	}
	return choose(u)
}

// hasLoginInAddress reports whether the parser mistook part of the proxy's user name or password for its address. That
// happens if the name or the password contains an unescaped character such as "/" or "#".
func (p *proxy) hasLoginInAddress() bool {
	return strings.Contains(p.url.Opaque+p.url.Path+p.url.RawQuery+p.url.Fragment, "@")
}

// String names the proxy without its credentials.
func (p *proxy) String() string {
	if p.hasLoginInAddress() {
		return "the proxy in " + p.variable
	}
	return fmt.Sprintf("the proxy %s://%s in %s", p.url.Scheme, p.url.Host, p.variable)
}

// URL returns the URL of the proxy for a request, or nil if there is none. Use it as [http.Transport.Proxy].
func URL(request *http.Request) (*url.URL, error) {
	p := choose(request.URL)
	switch {
	case p == nil:
		return nil, nil
	case p.hasLoginInAddress(): // a dial error would reveal part of the credentials
		return nil, p.fault(true, "is not a valid URL; escape special characters of the user and the password")
	default:
		return p.url, nil
	}
}

// Use configures transport to use the proxy from the environment. It also lets [Fault] recognize that the proxy refused
// a CONNECT request.
func Use(transport *http.Transport) {
	transport.Proxy = URL
	transport.OnProxyConnectResponse = func(_ context.Context, _ *url.URL, connect *http.Request, response *http.Response) error {
		p := choose(&url.URL{Scheme: "https", Host: connect.Host})
		if p == nil || response.StatusCode == http.StatusOK {
			return nil
		}
		return p.refusal(response.StatusCode)
	}
}

// Route returns a suffix such as " (through the proxy …)" to put after target in a message, or "" if target uses no
// proxy.
func Route(target string) string {
	if p := chooseFor(target); p != nil {
		return fmt.Sprintf(" (through %s)", p)
	}
	return ""
}

// SecretRoute returns the route that a secret takes in a request to target, which is a URL.
func SecretRoute(target string) plaintext.Route {
	u, err := url.Parse(target)
	if err != nil {
		return plaintext.Route{Addr: "an invalid URL"}
	}
	return plaintext.Route{Addr: u.Host, Encrypted: u.Scheme == "https", Detour: Route(target)}
}

// An Error means that a request failed at the proxy. It wraps no error, so that callers don't mistake a problem with the
// proxy's certificate for a problem with the server's.
type Error struct {
	// Lasting is true if retrying won't help until somebody changes a setting.
	Lasting bool

	text string
}

func (e *Error) Error() string { return e.text }

func (p *proxy) fault(lasting bool, format string, args ...any) *Error {
	return &Error{Lasting: lasting, text: p.String() + " " + fmt.Sprintf(format, args...)}
}

// refusal returns the error for an HTTP status with which the proxy refused a request. It doesn't quote the proxy's
// response, which may repeat the credentials.
func (p *proxy) refusal(code int) *Error {
	status := strings.TrimSpace(fmt.Sprintf("HTTP %d %s", code, http.StatusText(code)))
	if code == http.StatusProxyAuthRequired {
		return p.fault(true, "needs a login (%s); check the user and the password in %s", status, p.variable)
	}
	isTemporary := code >= http.StatusInternalServerError || code == http.StatusTooManyRequests
	return p.fault(!isTemporary, "does not connect to %s (%s); %s", p.target.Host, status, p.advice())
}

func (p *proxy) advice() string {
	return "check that the proxy allows and reaches " + p.target.Hostname() + ", or add this host to NO_PROXY if it needs no proxy"
}

// Fault examines an error of [http.Client.Do], and returns an [Error] if the request failed at the proxy: either the proxy
// could not be used, or it did not open a tunnel to the server. For any other error, Fault returns nil.
func Fault(err error) *Error {
	if fault, ok := errors.AsType[*Error](err); ok {
		return fault
	}
	request, ok := errors.AsType[*url.Error](err)
	if !ok {
		return nil
	}
	p := chooseFor(request.URL)
	connect, ok := errors.AsType[*net.OpError](err)
	if p == nil || !ok || connect.Op != "proxyconnect" {
		return nil
	}
	if _, notTLS := errors.AsType[tls.RecordHeaderError](err); notTLS {
		return p.fault(true, "does not use TLS; correct the scheme or the port in %s", p.variable)
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return p.fault(untrusted, "cannot be used (%s); check the proxy, or correct %s", connect.Err, p.variable)
}

// Doubt returns a hint for the caller to add to an error about an unexpected HTTP status code. The hint says that a proxy
// may have answered in place of the server, or, for HTTP 407, that the proxy refused the request. It is "" unless the
// target is a plain http:// URL that uses a proxy.
func Doubt(target string, code int) string {
	p := chooseFor(target)
	switch {
	// With https, the response can't have come from the proxy, because a proxy can't alter what is sent over TLS.
	case p == nil || p.target.Scheme != "http":
		return ""
	case code == http.StatusProxyAuthRequired:
		return p.refusal(code).Error()
	default:
		return fmt.Sprintf("this response may come from %s; %s", p, p.advice())
	}
}
