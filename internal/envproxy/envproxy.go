// Package envproxy chooses the HTTP proxy from the environment, and names it in errors.
//
// Without it, an error of the proxy looks like one of the server, and advice changes the wrong setting.
package envproxy

import (
	"cmp"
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
)

// A proxy is the proxy for one target.
type proxy struct {
	url      *url.URL
	variable string
	target   *url.URL
}

// choose returns nil if requests to target use no proxy. Releases of Go disagree on whether upper or lower case
// wins, so we decide that here.
func choose(target *url.URL) *proxy {
	variable := strings.ToUpper(target.Scheme) + "_PROXY"
	if os.Getenv(variable) == "" {
		variable = strings.ToLower(variable)
	}
	cfg := httpproxy.FromEnvironment()
	cfg.HTTPProxy = os.Getenv(variable)
	cfg.HTTPSProxy = cfg.HTTPProxy
	cfg.NoProxy = cmp.Or(os.Getenv("NO_PROXY"), cfg.NoProxy)
	at, err := cfg.ProxyFunc()(target)
	if at == nil || err != nil { // a CGI program must ignore HTTP_PROXY, which its caller can set
		return nil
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

// garbled reports whether a character without an escape has moved a part of the login into the address.
func (p *proxy) garbled() bool {
	return strings.Contains(p.url.Opaque+p.url.Path+p.url.RawQuery+p.url.Fragment, "@")
}

// String names the proxy without its login.
func (p *proxy) String() string {
	if p.garbled() {
		return "the proxy in " + p.variable
	}
	return fmt.Sprintf("the proxy %s://%s in %s", p.url.Scheme, p.url.Host, p.variable)
}

// URL is a function for [http.Transport.Proxy].
func URL(request *http.Request) (*url.URL, error) {
	p := choose(request.URL)
	switch {
	case p == nil:
		return nil, nil
	case p.garbled(): // the error of a dial would show that part
		return nil, p.fault(true, "is not a valid URL; escape special characters of the user and the password")
	default:
		return p.url, nil
	}
}

// Use makes a transport use the proxy, and lets [Fault] recognize a refused tunnel.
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

// Route returns words to put after target in a message, or "" if requests to target use no proxy.
func Route(target string) string {
	if p := chooseFor(target); p != nil {
		return fmt.Sprintf(" (through %s)", p)
	}
	return ""
}

// Exposure returns the host of target and the route to it if the network or a proxy can read the requests. Otherwise it returns "".
func Exposure(target string) string {
	u, err := url.Parse(target)
	if err != nil || u.Scheme != "http" {
		return ""
	}
	route := Route(target)
	loopback := strings.EqualFold(u.Hostname(), "localhost") || net.ParseIP(u.Hostname()).IsLoopback()
	if loopback && route == "" {
		return ""
	}
	return u.Host + route
}

// An Error says that a request failed at the proxy. It wraps no error, so that callers do not take
// the proxy's certificate for the server's.
type Error struct {
	// Lasting means that a retry fails too, until a setting changes.
	Lasting bool

	text string
}

func (e *Error) Error() string { return e.text }

func (p *proxy) fault(lasting bool, format string, args ...any) *Error {
	return &Error{Lasting: lasting, text: p.String() + " " + fmt.Sprintf(format, args...)}
}

// refusal does not quote the proxy's own words, which may repeat the login.
func (p *proxy) refusal(code int) *Error {
	status := strings.TrimSpace(fmt.Sprintf("HTTP %d %s", code, http.StatusText(code)))
	if code == http.StatusProxyAuthRequired {
		return p.fault(true, "needs a login (%s); check the user and the password in %s", status, p.variable)
	}
	mayPass := code >= http.StatusInternalServerError || code == http.StatusTooManyRequests
	return p.fault(!mayPass, "does not connect to %s (%s); %s", p.target.Host, status, p.advice())
}

func (p *proxy) advice() string {
	return "check that the proxy allows and reaches " + p.target.Hostname() + ", or add this host to NO_PROXY if it needs no proxy"
}

// Fault returns the proxy's failure in an error of [http.Client.Do]. It returns nil if the server can be the cause too.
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

// Doubt returns advice if the proxy may have written a response in the server's place, and otherwise "". A proxy can
// do that only for http://.
func Doubt(target string, code int) string {
	p := chooseFor(target)
	switch {
	case p == nil || p.target.Scheme != "http":
		return ""
	case code == http.StatusProxyAuthRequired:
		return p.refusal(code).Error()
	default:
		return fmt.Sprintf("this response may come from %s; %s", p, p.advice())
	}
}
