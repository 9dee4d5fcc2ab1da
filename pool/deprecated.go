package pool

import (
	"context"
	"errors"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// ErrLeft is never returned.
//
// Deprecated: check for the errors of [Lease.Exchange] instead.
var ErrLeft = errors.New("pool: the caller gave up before the response arrived")

// Ask calls [Lease.Exchange], and ignores its second context.
//
// Deprecated: use Exchange in a goroutine of its own.
func (l *Lease) Ask(ctx, _ context.Context, reqs []kafkawire.Request, resps []kafkawire.Response, v kafkawire.Version, window int) (done int, err error) {
	return l.Exchange(ctx, reqs, resps, v, window)
}

// Await always returns an error.
//
// Deprecated: use Exchange.
func (l *Lease) Await(_, _ context.Context) (done int, err error) {
	return 0, errors.New("pool: no exchange was left")
}

// ExpectSlow tells the pool to expect large and slow responses on this lease, until Release. A late response then doesn't
// count against the broker's health. The size limit for a response rises to 32 MiB. If the context has an [Admit]
// function, it rises to 1 GiB instead. ListGroups and ListTransactions keep their own limit, [Config.MaxListBytes].
//
// Deprecated: the pool knows which requests can be slow. For Metadata of all topics, use a context from [Yielding].
func (l *Lease) ExpectSlow() {
	l.mustBeHeld("ExpectSlow")
	l.expectsSlow = true
}
