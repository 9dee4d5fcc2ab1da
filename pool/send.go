package pool

import (
	"context"
	"fmt"
	"time"

	"github.com/coordsvc/coordsvc/internal/waits"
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

func (x exchange) api() kafkawire.APIKey { return x.reqs[0].APIKey() }

// send is the path of every request on a ready connection, whether it comes from a caller or from the pool itself:
//
//  1. Look up the kind of the request (kinds.go).
//  2. Make sure that the connection still works (alive.go).
//  3. If the request can hold one of the broker's threads, wait for its turn (lanes.go).
//  4. Exchange it, and note what the result says about the broker (health.go).
func (l *Lease) send(ctx context.Context, x exchange) (done int, err error) {
	if len(x.reqs) == 0 {
		return l.conn.Exchange(ctx, nil, x.resps, x.v, x.window)
	}
	if err := l.refuse(x); err != nil {
		return 0, err
	}
	kind := l.kindOf(x.reqs)
	if kind.likePing && !l.responded && len(x.resps) == 1 {
		defer l.beginWait(ctx, waits.Response, kind.api)()
		return l.exchangeOrReplace(ctx, x)
	}
	if l.needsPing(kind) {
		pinged := l.beginWait(ctx, waits.Ping, kind.api)
		err := l.ping(ctx)
		pinged()
		if err != nil {
			return 0, err
		}
	}
	l.conn.Slow = kind.slow
	defer func() { l.conn.Slow = false }()
	if kind.waits < onThread {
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
				Want: kafkawire.VersionRange{Min: x.v, Max: x.v}, Err: fmt.Errorf("the broker doesn't support %s v%d; nothing was sent", key, x.v)}
		}
	}
	return nil
}

func (l *Lease) exchange(ctx context.Context, x exchange) (done int, err error) {
	cause := waits.Response
	if until := l.conn.ThrottledUntil(); !until.IsZero() && time.Now().Before(until) {
		cause = waits.Quota
	}
	defer l.beginWait(ctx, cause, x.api())()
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
	case l.conn.Slow && KindOf(err) != Unreachable: // no penalty: even a healthy broker may be late with a slow request
	case l.conn.lent.Load() && !mayBeBlocked(err):
		l.cluster.lookupFailed(l.broker, l.conn, err)
	default:
		l.cluster.exchangeFailed(l.broker, l.conn, err)
	}
}

// beginWait records a wait of the call that ctx belongs to, see [waits.Begin].
func (l *Lease) beginWait(ctx context.Context, cause waits.Cause, api kafkawire.APIKey) (end func()) {
	record := waits.Of(ctx)
	if record == nil { // nobody records the waits, so spare lookups the cost of formatting names
		return func() {}
	}
	broker := Want{Addr: l.Addr()}
	if l.node != kafkawire.NoNode {
		broker.Node = new(l.node)
	}
	return record.Begin(waits.Wait{Cause: cause, Broker: broker.String(), API: api.String()})
}
