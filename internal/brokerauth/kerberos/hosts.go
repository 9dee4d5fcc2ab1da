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

// givenNameAfter is how long DNS may take to complete a short name before coordsvc tries that name as it is.
const givenNameAfter = 2 * time.Second

// namesOf returns the names that the principal of a broker may have, the most likely one first. It asks DNS only if
// the caller gets that far.
func (c *conf) namesOf(host string, q *queries) iter.Seq[string] {
	given := func() []string { return slices.Compact([]string{inKerberos(host), host}) }
	reverse := func() []string { return reverseNames(host, q) }
	isCompleted := false
	complete := func(ctx context.Context) []string {
		if isCompleted {
			return nil
		}

		names, err := completedNames(ctx, inKerberos(host), q.resolver)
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
	case net.ParseIP(host) != nil: // Kafka's Java client looks up the name in every mode
		sources = append(sources, given, reverse)
	case isOff(mode):
		sources = append(sources, given)
	case strings.Contains(host, "."), strings.EqualFold(word(mode), "fallback"):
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

// inKerberos returns a host name as principals have it.
func inKerberos(host string) string { return strings.ToLower(strings.TrimSuffix(host, ".")) }

// reverseNames returns the first name of an IP address, or nil.
func reverseNames(addr string, q *queries) []string {
	if found, _ := dns.Query(q.context(), addr, q.resolver.LookupAddr); len(found) > 0 {
		return []string{inKerberos(found[0])}
	}
	return nil
}

// completedNames returns the names in DNS that add a domain to host. Like Java, it accepts no other name, because a
// forged DNS response could then choose any principal. Java takes the name from a reverse lookup, and MIT Kerberos
// also from the forward lookup.
// After an error, the names may be incomplete.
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
		name = inKerberos(name)
		if strings.HasPrefix(name, host+".") && !slices.Contains(completed, name) {
			completed = append(completed, name)
		}
	}
	return completed, errors.Join(err, forwardErr)
}
