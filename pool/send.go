package pool

import (
	"context"
	"fmt"
	"time"

	"github.com/coordsvc/coordsvc/internal/waits"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// An exchange holds the arguments of [Lease.Exchange].
type exchange struct {
	reqs   []kafkawire.Request
	resps  []kafkawire.Response
	v      kafkawire.Version
	window int
}

// oneRequest returns an exchange that consists of a single request.
func oneRequest(req kafkawire.Request, resp kafkawire.Response, v kafkawire.Version) exchange {
	return exchange{[]kafkawire.Request{req}, []kafkawire.Response{resp}, v, 1}
}

func (x exchange) api() kafkawire.APIKey { return x.reqs[0].APIKey() }

// send does the work of [Lease.Exchange]. The pool also calls it to ask a broker for its id, but not for pings or to
// fetch the broker list. The steps are:
//
//  1. Look up the kind of the request (kinds.go).
//  2. Make sure that the connection still works (alive.go).
//  3. If the request can block one of the broker's threads, wait for the earlier requests in its lane to end (lanes.go).
//  4. Send the request, read the response, and note what the result says about the broker (health.go).
func (l *Lease) send(ctx context.Context, x exchange) (done int, err error) {
	if len(x.reqs) == 0 {
		return l.conn.Exchange(ctx, nil, x.resps, x.v, x.window)
	}
	if err := l.checkVersion(x); err != nil {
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

// checkVersion returns an error if the broker does not support the version of a request. If we sent that request, the
// broker would close the connection without a response.
func (l *Lease) checkVersion(x exchange) error {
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
	case l.conn.Slow && KindOf(err) != Unreachable: // not held against the broker: this request may take long anyway
	case l.conn.lent.Load() && !mayBeBlocked(err):
		l.cluster.lookupFailed(l.broker, l.conn, err)
	default:
		l.cluster.exchangeFailed(l.broker, l.conn, err)
	}
}

// beginWait notes in ctx that the client's call is waiting for this broker, so that the call's log line and error can
// say what it waited for. Call the returned function when the wait is over. See [waits.Begin].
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
