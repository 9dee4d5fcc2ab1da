package server

import (
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"syscall"
)

// hasLocalName reports whether the Host header of r is a name that no web site can own. A site can let its name resolve
// to 127.0.0.1 (DNS rebinding), and the browser then lets the site's pages read our responses. The gRPC port needs no such
// check, because browsers speak HTTP/2 only over TLS, where the site's name doesn't match our certificate.
func hasLocalName(r *http.Request) bool {
	host := (&url.URL{Host: r.Host}).Hostname()
	if _, err := netip.ParseAddr(host); err == nil {
		return true
	}
	name := strings.ToLower(strings.TrimSuffix(host, "."))
	return name == "" || name == "localhost" || strings.HasSuffix(name, ".localhost")
}

// listenAt opens the listeners of one port. For the host localhost, these are both loopback addresses, because clients
// resolve that name to either one, and some don't try the other. net.Listen would open only 127.0.0.1.
func listenAt(listen func(network, address string) (net.Listener, error), address string) ([]net.Listener, error) {
	host, port, _ := net.SplitHostPort(address)
	if host == "localhost" {
		address = net.JoinHostPort("127.0.0.1", port)
	}
	first, err := listen("tcp", address)
	if err != nil {
		return nil, err
	}
	if host != "localhost" || port == "0" { // a port that is free on one address may be taken on the other
		return []net.Listener{first}, nil
	}

	second, err := listen("tcp", net.JoinHostPort("::1", port))
	if err == nil {
		return []net.Listener{first, second}, nil
	}
	if errors.Is(err, syscall.EADDRINUSE) { // some callers would reach the other program instead
		_ = first.Close()
		return nil, err
	}
	return []net.Listener{first}, nil // the machine has no IPv6
}
