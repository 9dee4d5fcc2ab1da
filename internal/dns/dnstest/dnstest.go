// Package dnstest has resolvers for tests. They send no queries, so they work in simulated time.
package dnstest

import (
	"context"
	"net"
	"time"

	"github.com/coordsvc/coordsvc/internal/dns"
)

// GivesUpAfter is how long Go's resolver waits for two silent name servers.
const GivesUpAfter = 20 * time.Second

// Slow returns a resolver that resolves every name to the addresses after a delay. If there are no addresses, the
// resolver reports that the name doesn't exist.
func Slow(delay time.Duration, addresses ...string) dns.LookupFunc {
	return func(ctx context.Context, host string) ([]string, error) {
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return nil, ctx.Err()
		}

		if len(addresses) == 0 {
			return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
		}

		return addresses, nil
	}
}

// Dead is a resolver whose name servers are all silent.
func Dead(ctx context.Context, host string) ([]string, error) {
	select {
	case <-time.After(GivesUpAfter):
		return nil, &net.DNSError{Err: "i/o timeout", Name: host, IsTimeout: true}
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
