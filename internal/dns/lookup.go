// Package dns resolves host names, and keeps the wait for DNS from counting against other timeouts.
//
// If a name server is down, Go's resolver waits about five seconds before it tries the next one. A dial with a
// three-second timeout would fail during that wait, and the error would blame the broker. So [WithTimeout] provides a
// timeout that pauses during DNS queries. The resolver still decides which name servers to ask, and when.
package dns

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/internal/text/suggest"
)

// queryTimeout is only a backstop, because the resolver has its own timeouts. It is long, because a dead name server
// costs five seconds for each search domain.
const queryTimeout = time.Minute

// Advice says what to do about an [Error].
var Advice = suggest.Say("check the name servers in /etc/resolv.conf, or allow ", suggest.Timeout, " if they are only slow")

// An Error means that DNS gave no answer: it neither resolved the name, nor said that the name doesn't exist. So the
// server with that name may well be healthy.
type Error struct {
	Name string
	Err  error // nil while the query is running
}

func (e *Error) Error() string {
	if e.Err == nil {
		return "DNS has not resolved " + e.Name + " yet"
	}

	// Leave out the text of e.Err. It can contain a different source port each time, so the logger couldn't recognize and
	// suppress repeated warnings.
	cause := "the name servers are unreachable or returned an error"
	if failed, ok := errors.AsType[net.Error](e.Err); ok && failed.Timeout() {
		cause = "no name server responded in time"
	}

	return "DNS did not resolve " + e.Name + " (" + cause + ")"
}

// Unwrap returns the resolver's error.
func (e *Error) Unwrap() error { return e.Err }

// Failed reports whether err's chain has an [Error].
func Failed(err error) bool { return errors.As(err, new(*Error)) }

// Query resolves a name with the given resolver function, such as [LookupHost]. It records the wait in the [Watch]
// of ctx. If the name doesn't exist, the error is a [net.DNSError]. Any other failure is an [Error].
func Query[T any](ctx context.Context, name string, ask func(context.Context, string) (T, error)) (T, error) {
	watch := watchOf(ctx)
	watch.add(1, name)
	defer watch.add(-1, name)

	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()

	found, err := ask(ctx, name)
	failed, ok := errors.AsType[*net.DNSError](err)
	if ok && isUnknownToSystemd(name, failed) {
		return found, &net.DNSError{Err: "no such host", Name: name, Server: failed.Server, IsNotFound: true}
	}

	isUnknownName := ok && failed.IsNotFound
	if err == nil || isUnknownName {
		return found, err
	}

	return found, &Error{Name: name, Err: err}
}

// isUnknownToSystemd reports whether a DNS error is systemd-resolved's way of saying "no such host" for this
// name. For an unknown name without dots, systemd-resolved answers with the error code SERVFAIL. Go
// distinguishes SERVFAIL from an unreachable name server only by an undocumented message. A unit test in
// resolver_test.go fails if Go changes that message.
func isUnknownToSystemd(name string, failed *net.DNSError) bool {
	// systemd-resolved uses SERVFAIL for "no such host" only if the queried name has no dots. The argument "name" is not
	// always the queried name: an SRV lookup of "CORP" queries "_kerberos._tcp.CORP". So look for dots in failed.Name too.
	isSingleLabel := !strings.ContainsAny(name, ".:") && !strings.Contains(failed.Name, ".")
	return isSingleLabel && failed.IsTemporary && failed.Err == "server misbehaving"
}

// A LookupFunc returns the IP addresses of a host.
type LookupFunc = func(ctx context.Context, host string) ([]string, error)

// LookupHost returns the IP addresses of a host from Go's resolver. Unlike [net.Resolver.LookupHost], it stops waiting for
// a silent name server when ctx is canceled.
func LookupHost(ctx context.Context, host string) ([]string, error) {
	ips, err := net.DefaultResolver.LookupIPAddr(ctx, host)

	hosts := make([]string, len(ips))
	for i := range ips {
		hosts[i] = ips[i].String()
	}

	return hosts, err
}

// Resolve turns host:port into one or more addresses to dial. It returns addr unchanged if lookup is nil, or if the host
// is empty or already an IP address. For the possible errors, see [Query].
func Resolve(ctx context.Context, lookup LookupFunc, addr string) ([]string, error) {
	host, port, _ := net.SplitHostPort(addr) // the dial reports a malformed address
	ip, _ := netip.ParseAddr(host)
	if lookup == nil || host == "" || ip.IsValid() {
		return []string{addr}, nil
	}

	hosts, err := Query(ctx, host, lookup)
	if err != nil {
		return nil, err
	}
	if len(hosts) == 0 {
		return []string{addr}, nil
	}

	addrs := make([]string, len(hosts))
	for i := range hosts {
		addrs[i] = net.JoinHostPort(hosts[i], port)
	}

	return addrs, nil
}
