package kerberos

import (
	"context"
	"iter"
	"net"
	"slices"
	"strings"
	"time"
)

// A resolver has the methods of [net.Resolver] that complete the name of a broker.
type resolver interface {
	LookupHost(ctx context.Context, host string) ([]string, error)
	LookupAddr(ctx context.Context, addr string) ([]string, error)
	LookupCNAME(ctx context.Context, host string) (string, error)
}

// dnsTimeout limits the search for the other names of a broker.
const dnsTimeout = 2 * time.Second

// namesOf returns the names that the principal of a broker may have, the most likely one first. It asks DNS only if
// the caller gets that far.
func (c *conf) namesOf(host string, dns resolver) iter.Seq[string] {
	given := func() []string { return slices.Compact([]string{inKerberos(host), host}) }
	reverse := func() []string { return reverseNames(host, dns) }
	completed := func() []string { return completedNames(inKerberos(host), dns) }
	var sources []func() []string
	switch mode := c.first("libdefaults", "dns_canonicalize_hostname"); {
	case net.ParseIP(host) != nil: // Kafka's Java client looks up the name in every mode
		sources = append(sources, given, reverse)
	case isOff(mode):
		sources = append(sources, given)
	case strings.Contains(host, "."), strings.EqualFold(word(mode), "fallback"):
		sources = append(sources, given, completed)
	default:
		sources = append(sources, completed, given)
	}
	return func(yield func(string) bool) {
		for _, source := range sources {
			for _, name := range source() {
				if !yield(name) {
					return
				}
			}
		}
	}
}

// inKerberos returns a host name as principals have it.
func inKerberos(host string) string { return strings.ToLower(strings.TrimSuffix(host, ".")) }

// reverseNames returns the first name of an IP address, or nil.
func reverseNames(addr string, dns resolver) []string {
	ctx, cancel := context.WithTimeout(context.Background(), dnsTimeout)
	defer cancel()
	if found, _ := dns.LookupAddr(ctx, addr); len(found) > 0 {
		return []string{inKerberos(found[0])}
	}
	return nil
}

// completedNames returns the names in DNS that add a domain to host. Like Java, it accepts no other name, because a
// forged DNS response could then choose any principal. Java takes the name from a reverse lookup, and MIT Kerberos
// also from the forward lookup.
func completedNames(host string, dns resolver) (completed []string) {
	ctx, cancel := context.WithTimeout(context.Background(), dnsTimeout)
	defer cancel()
	var found []string
	addrs, _ := dns.LookupHost(ctx, host) // without DNS, the given name remains
	canonical, _ := dns.LookupCNAME(ctx, host)
	if len(addrs) > 0 {
		found, _ = dns.LookupAddr(ctx, addrs[0])
	}
	for _, name := range append(found, canonical) {
		name = inKerberos(name)
		if strings.HasPrefix(name, host+".") && !slices.Contains(completed, name) {
			completed = append(completed, name)
		}
	}
	return completed
}
