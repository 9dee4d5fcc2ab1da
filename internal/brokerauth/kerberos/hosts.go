package kerberos

import (
	"context"
	"errors"
	"iter"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coordsvc/coordsvc/internal/dns"
)

// givenNameAfter is how long coordsvc waits for DNS to expand a broker's short host name, such as kafka1 to
// kafka1.example.com. After this time, coordsvc requests a Kerberos ticket for the short name instead.
const givenNameAfter = 2 * time.Second

// namesOf returns the host names that a broker's principal may have, the most likely name first. The sequence is lazy,
// so it asks DNS only when the caller reaches a name that needs DNS.
func (c *conf) namesOf(host string, q *queries) iter.Seq[string] {
	given := func() []string { return slices.Compact([]string{normalizeHost(host), host}) }
	reverse := func() []string { return reverseNames(host, q) }

	isCompleted := false
	complete := func(ctx context.Context) []string {
		if isCompleted {
			return nil
		}

		names, err := completedNames(ctx, normalizeHost(host), q.resolver)
		isCompleted = !dns.Failed(err)
		return names
	}
	completed := func() []string { return complete(q.context()) }
	completedQuickly := func() []string {
		ctx, cancel := context.WithTimeout(q.context(), givenNameAfter)
		defer cancel()

		return complete(ctx)
	}

	var sources []func() []string
	switch mode := c.first("libdefaults", "dns_canonicalize_hostname"); {
	case net.ParseIP(host) != nil: // like Kafka's Java client, do a reverse lookup whatever krb5.conf says
		sources = append(sources, given, reverse)
	case isOff(mode):
		sources = append(sources, given)
	case strings.Contains(host, "."), strings.EqualFold(firstWord(mode), "fallback"):
		sources = append(sources, given, completed)
	default:
		sources = append(sources, completedQuickly, given, completed)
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

// normalizeHost returns a host name as it appears in principals: in lower case, and without a trailing dot.
func normalizeHost(host string) string { return strings.ToLower(strings.TrimSuffix(host, ".")) }

// reverseNames returns the first name that a reverse lookup finds for an IP address, or nil.
func reverseNames(addr string, q *queries) []string {
	if found, _ := dns.Query(q.context(), addr, q.resolver.LookupAddr); len(found) > 0 {
		return []string{normalizeHost(found[0])}
	}
	return nil
}

// completedNames returns the fully qualified names that DNS has for host. It tries both a reverse lookup, as Java does,
// and a forward lookup, as MIT Kerberos does. Like Java, it accepts only names that begin with the given host name and a
// dot, because a forged DNS response could otherwise make us authenticate to any principal. If it returns an error, some
// names may be missing.
func completedNames(ctx context.Context, host string, r resolver) (completed []string, err error) {
	var canonical string
	var forwardErr error
	var forward sync.WaitGroup
	forward.Go(func() { canonical, forwardErr = dns.Query(ctx, host, r.LookupCNAME) })

	var found []string
	addrs, err := dns.Query(ctx, host, r.LookupHost)
	if len(addrs) > 0 {
		found, err = dns.Query(ctx, addrs[0], r.LookupAddr)
	}
	forward.Wait()

	for _, name := range append(found, canonical) {
		name = normalizeHost(name)
		if strings.HasPrefix(name, host+".") && !slices.Contains(completed, name) {
			completed = append(completed, name)
		}
	}
	return completed, errors.Join(err, forwardErr)
}
