package kafkaconn

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/internal/openfiles"
)

// A host name may resolve to several addresses, and some of them may drop packets or lead to a broker that hangs. So
// the Dialer tries the next address while it is still waiting for the previous one, as in RFC 8305 (Happy Eyeballs).

// nextAddressAfter is the head start that one address gets before the Dialer also tries the next. The head start is longer
// on a slow link, and ends early if an attempt fails.
const nextAddressAfter = 250 * time.Millisecond

// resolve looks up the host, and returns its IP addresses as host:port, in the order in which to dial them. If d.preferred
// is among them, it comes first. That is normally the address that worked last time.
func (d *Dialer) resolve(ctx context.Context) (addresses []string, err error) {
	defer Recover(d.addr, &err)

	addresses, err = dns.Resolve(ctx, d.cfg.LookupHost, d.target)
	if err != nil {
		return nil, d.dialError(ctx, err)
	}

	first := addresses[0]
	if preferred := d.preferred.Load(); preferred != nil {
		first = *preferred
	}
	slices.Sort(addresses) // a stable order, because DNS servers rotate the addresses
	at := max(0, slices.Index(addresses, first))
	return dns.AlternateFamilies(slices.Concat(addresses[at:], addresses[:at])), nil
}

// An attempt is the result of connecting to one of a host's IP addresses and negotiating the API versions there.
type attempt struct {
	index int
	conn  *Conn
	err   error
}

// negotiateFirst returns a connection to the address that first completes the negotiation, and the index of that address.
func (d *Dialer) negotiateFirst(ctx context.Context, addresses []string) (*Conn, int, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan attempt)
	errs := make([]error, len(addresses))
	var winner attempt

	for begun, running := 0, 0; running > 0 || begun < len(addresses) && winner.conn == nil; {
		var late <-chan time.Time
		if begun < len(addresses) && winner.conn == nil {
			go func(index int) { ended <- d.try(ctx, addresses, index) }(begun)
			begun++
			running++
			// Allow for a slow link by adding twice the duration of the last successful dial. [Dialer.try] caps d.took at half
			// of DialTimeout, so this adds at most DialTimeout.
			late = time.After(nextAddressAfter + 2*time.Duration(d.took.Load()))
		}
		select {
		case <-late:
		case a := <-ended:
			running--
			switch {
			case a.err != nil:
				errs[a.index] = a.err
			case winner.conn != nil:
				a.conn.Close()
			default:
				winner = a
				cancel()
			}
		}
	}

	if winner.conn == nil {
		return nil, 0, d.allFailed(addresses, errs)
	}
	return winner.conn, winner.index, nil
}

// try negotiates with one address. It runs in its own goroutine, so it must recover from panics in the Config's functions.
func (d *Dialer) try(ctx context.Context, addresses []string, index int) (a attempt) {
	a.index = index
	defer Recover(d.addr, &a.err)
	began := time.Now()
	n := negotiation{d: d, address: addresses[index], oneOfSeveral: len(addresses) > 1}
	if a.conn, a.err = n.run(ctx); a.err == nil {
		d.took.Store(int64(min(time.Since(began), d.cfg.DialTimeout/2)))
	}
	return a
}

// allFailed combines the errors from all addresses of a host into one, which normally lists each address with its cause.
// The combined error takes its kind and advice from a single failure. A failure after connecting is preferred, because it
// says more than a failed dial.
func (d *Dialer) allFailed(addresses []string, errs []error) error {
	if len(errs) == 1 {
		return errs[0]
	}
	// If coordsvc ran out of file descriptors, report that instead of blaming the addresses, which may be fine.
	if shortage := openfiles.Shortage(errors.Join(errs...)); shortage != nil {
		return shortage
	}

	var causes Causes
	var mostSpecific *Error
	for _, address := range slices.Sorted(slices.Values(addresses)) { // sorted, so that the same failures give the same text
		err := errs[slices.Index(addresses, address)]
		cause, _ := Parts(err)
		causes = append(causes, &Error{Addr: address, Err: errors.New(cause)})
		if e, ok := errors.AsType[*Error](err); ok && (mostSpecific == nil || mostSpecific.Op == opDial && e.Op != opDial) {
			mostSpecific = e
		}
	}
	if mostSpecific == nil { // the caller has canceled the dial
		return errs[0]
	}
	all := *mostSpecific
	all.Op = ""
	all.Err = &printableError{mostSpecific.Err, causes.Error()}
	if _, advice := Parts(mostSpecific); Advised(mostSpecific) {
		all.Err = Advise(all.Err, advice)
	}
	return &all
}
