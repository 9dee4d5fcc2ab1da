package kafkaconn

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"

	"golang.org/x/net/proxy"

	"github.com/coordsvc/coordsvc/internal/dns"
)

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// ThroughProxy returns a Config.Dial that connects through a SOCKS5 proxy. The given dial function opens the connection
// to the proxy.
func ThroughProxy(at *url.URL, dial dialFunc) dialFunc {
	var auth *proxy.Auth
	if at.User != nil {
		password, _ := at.User.Password()
		auth = &proxy.Auth{User: at.User.Username(), Password: password}
	}

	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		nc, err := dial(ctx, network, at.Host)
		if err != nil {
			advice := "start the proxy, or correct kafka.proxy"
			if dns.Failed(err) {
				advice = dns.Advice.Text
			}
			return nil, Advise(fmt.Errorf("cannot connect to the proxy %s (%w)", at.Host, ioCause(at.Host, err)), advice)
		}

		socks, err := proxy.SOCKS5(network, at.Host, auth, opened{nc})
		if err == nil {
			_, err = socks.(proxy.ContextDialer).DialContext(ctx, network, addr)
		}
		if err != nil {
			nc.Close()
			return nil, explainProxy(at.Host, addr, err)
		}
		return nc, nil // return nc itself, because package proxy's wrapper would hide the socket from [Conn.ClosedByBroker]
	}
}

// explainProxy adds the cause and advice to a SOCKS5 error. It matches the text, because package proxy has no error types.
func explainProxy(at, addr string, err error) error {
	if op := (*net.OpError)(nil); errors.As(err, &op) {
		err = op.Err
	}
	switch text := err.Error(); {
	case strings.Contains(text, "authentication"), strings.Contains(text, "username/password"):
		return Advise(fmt.Errorf("the proxy %s refuses the login (%w)", at, err), "check the user and the password in kafka.proxy")
	case strings.Contains(text, "protocol version"):
		return Advise(fmt.Errorf("the server at %s is not a SOCKS5 proxy (%w)", at, err), "correct kafka.proxy")
	default:
		return Advise(fmt.Errorf("the proxy %s did not connect to %s (%w)", at, addr, err), "check that the broker is running, and that the host of kafka.proxy can reach it")
	}
}

// opened is a proxy.Dialer that doesn't dial, but returns a connection that is already open. It lets proxy.SOCKS5 use our
// own connection to the proxy.
type opened struct{ nc net.Conn }

func (o opened) Dial(_, _ string) (net.Conn, error) { return o.nc, nil }
