package dns

import (
	"net"
	"strings"
)

// IsLoopback reports whether host is "localhost" or a loopback IP address. It doesn't resolve other names.
func IsLoopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

// IsLoopbackAddr is [IsLoopback] for an address in the form host:port.
func IsLoopbackAddr(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && IsLoopback(host)
}
