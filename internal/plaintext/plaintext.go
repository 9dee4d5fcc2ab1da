// Package plaintext decides whether a secret may be sent. No password, client secret, assertion or token may leave this
// machine unencrypted unless the user has accepted that. Every sender describes its [Route], and [Route.Check] decides.
package plaintext

import (
	"fmt"
	"net/url"

	"github.com/coordsvc/coordsvc/internal/dns"
)

// A Route is the way that a secret takes to its receiver.
type Route struct {
	// Addr is the receiver's host, with or without a port.
	Addr string
	// Encrypted is true if TLS protects the secret all the way.
	Encrypted bool
	// Detour describes a proxy that may take the secret off this machine, such as " (through the proxy p.example)", or is "".
	Detour string
}

// Check returns an error if the secret would leave this machine unencrypted, unless the user has accepted that. It doesn't
// resolve names, so only "localhost" and loopback addresses count as this machine. secret names the secret in the error.
func (r Route) Check(secret string, isAccepted bool) error {
	staysLocal := dns.IsLoopback((&url.URL{Host: r.Addr}).Hostname()) && r.Detour == ""
	if r.Encrypted || staysLocal || isAccepted {
		return nil
	}
	return fmt.Errorf("%s would be sent unencrypted to %s%s", secret, r.Addr, r.Detour)
}
