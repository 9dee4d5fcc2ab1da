package pool

import (
	"context"
	"fmt"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// An exchange has the arguments of [Lease.Exchange].
type exchange struct {
	reqs   []kafkawire.Request
	resps  []kafkawire.Response
	v      kafkawire.Version
	window int
}

// oneRequest returns the exchange of one request.
func oneRequest(req kafkawire.Request, resp kafkawire.Response, v kafkawire.Version) exchange {
	return exchange{[]kafkawire.Request{req}, []kafkawire.Response{resp}, v, 1}
}

// send is the path of every request on a ready connection, whether it comes from a caller or from the pool itself:
//
//  1. Look up the kind of the request (kinds.go).
//  2. Make sure that the connection still works (alive.go).
//  3. If the request can wait inside the broker, wait for its turn (lanes.go).
//  4. Exchange it, and note what the result says about the broker (health.go).
func (l *Lease) send(ctx context.Context, x exchange) (done int, err error) {
	if err := l.refuse(x); err != nil {
		return 0, err
	}
	kind := l.kindOf(x.reqs)
	if kind.likePing && !l.responded && len(x.resps) == 1 {
		return l.exchangeOrReplace(ctx, x)
	}
	if l.needsPing(kind) {
		if err := l.ping(ctx); err != nil {
			return 0, err
		}
	}
	l.conn.Slow = kind.slow
	defer func() { l.conn.Slow = false }()
	if kind.waits == never {
		return l.exchange(ctx, x)
	}
	return l.exchangeIn(ctx, l.laneOf(kind), x)
}

// refuse returns an error for a request whose version the broker does not support, because the broker would close the
// connection without a response.
func (l *Lease) refuse(x exchange) error {
	for _, r := range x.reqs {
		key := r.APIKey()
		if offered := l.conn.Versions().Offered(key); !offered.Contains(x.v) {
			return &Error{Kind: Unsupported, Addr: l.Addr(), Op: key.String(), Have: offered,
				Want: kafkawire.VersionRange{Min: x.v, Max: x.v}, Err: fmt.Errorf("the broker does not offer %s v%d; nothing was sent", key, x.v)}
		}
	}
	return nil
}

func (l *Lease) exchange(ctx context.Context, x exchange) (done int, err error) {
	done, err = l.conn.Exchange(ctx, x.reqs, x.resps, x.v, x.window)
	l.noteResult(err)
	return done, err
}

// noteResult updates the health of the broker after an exchange.
func (l *Lease) noteResult(err error) {
	switch {
	case err == nil:
		l.responded = true
		l.conn.respondedAt = l.cluster.clock.now()
	case l.conn.Slow && KindOf(err) != Unreachable: // a healthy broker may be late with such a response
	case l.conn.lent.Load():
		l.cluster.lookupFailed(l.broker, l.conn, err)
	default:
		l.cluster.exchangeFailed(l.broker, l.conn, err)
	}
}
