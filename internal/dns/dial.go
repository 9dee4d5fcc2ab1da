package dns

import (
	"cmp"
	"context"
	"net"
	"strings"
	"time"
)

// nextAddressAfter is how long to wait for one address before dialing the next one in parallel, as in RFC 8305.
const nextAddressAfter = 250 * time.Millisecond

// A Dialer resolves a host name and then connects to it. The time spent on DNS doesn't count against the dial timeout.
type Dialer struct {
	// Lookup resolves names. If it is nil, Dial gets the unresolved name.
	Lookup LookupFunc
	// LookupTimeout limits Lookup. If it is zero, only the resolver's own timeouts and a backstop of one minute apply.
	LookupTimeout time.Duration
	// Dial connects to one address. Nil means a [net.Dialer].
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Timeout is the total time for connecting, however many addresses the name has. It must be set.
	Timeout time.Duration
}

// DialContext is like [net.Dialer.DialContext].
func (d Dialer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	resolving, cancel := context.WithTimeout(ctx, cmp.Or(d.LookupTimeout, queryTimeout))
	defer cancel()

	addrs, err := Resolve(resolving, d.Lookup, addr)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}

	return d.DialAny(ctx, network, addrs)
}

// DialAny dials addrs, which come from [Resolve], and returns the first connection that succeeds. If all dials fail, it
// returns the error of the first address.
func (d Dialer) DialAny(ctx context.Context, network string, addrs []string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()

	dial := d.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	if len(addrs) == 1 {
		return dial(ctx, network, addrs[0])
	}

	addrs = AlternateFamilies(addrs)
	returned := make(chan struct{})
	defer close(returned)

	opened := make(chan net.Conn)
	failed := make(chan struct{}, len(addrs))
	errs := make([]error, len(addrs))
	try := func(index int) {
		conn, err := dial(ctx, network, addrs[index])
		if err != nil {
			errs[index] = err
			failed <- struct{}{}
			return
		}

		select {
		case opened <- conn:
		case <-returned:
			conn.Close()
		}
	}

	for begun, ended := 0, 0; ended < len(addrs); {
		var late <-chan time.Time
		if begun < len(addrs) {
			go try(begun)
			begun++
			late = time.After(nextAddressAfter)
		}

		select {
		case conn := <-opened:
			return conn, nil
		case <-failed:
			ended++
		case <-late:
		}
	}

	return nil, errs[0]
}

// AlternateFamilies reorders the results of [Resolve] so that IPv6 and IPv4 addresses alternate (RFC 8305, section 4).
// If one family drops all packets, the other is then still tried early. The first address stays first.
func AlternateFamilies(addrs []string) (ordered []string) {
	isIPv6 := func(addr string) bool { return strings.HasPrefix(addr, "[") }

	var next, other []string
	for _, addr := range addrs {
		if isIPv6(addr) == isIPv6(addrs[0]) {
			next = append(next, addr)
		} else {
			other = append(other, addr)
		}
	}

	for len(next) > 0 {
		ordered = append(ordered, next[0])
		next, other = other, next[1:]
	}

	return append(ordered, other...)
}
