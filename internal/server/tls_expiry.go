package server

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// isHalfwayToExpiry reports whether a connection of the given age has used up half of the time that its client certificate
// had left at the handshake. state is nil without TLS.
//
// A client presents a renewed certificate only on a new connection, so it must reconnect before the old one expires. A fixed
// margin would make a client that hasn't renewed yet reconnect for every call. With this rule, the time that is left halves
// with each reconnect, so there are only a few, whether certificates last for seconds or for years.
func isHalfwayToExpiry(state *tls.ConnectionState, age time.Duration) bool {
	if state == nil || len(state.VerifiedChains) == 0 {
		return false
	}
	expiresSoon := func(c *x509.Certificate) bool { return time.Until(c.NotAfter) < age }
	for _, chain := range state.VerifiedChains {
		if !slices.ContainsFunc(chain, expiresSoon) {
			return false
		}
	}
	return true
}
