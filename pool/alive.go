package pool

import (
	"context"
	"errors"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// This file finds and replaces connections that a firewall has forgotten. Such a connection looks open, but is silent.
//
//  1. The first request on a lease is a ping, or a request that costs the broker no more. Lookups are exempt,
//     because their callers hedge.
//  2. If the response is late, the pool sends the same request on a new connection. A slow broker responds on the old
//     connection first, and a frozen broker on neither. Then nothing changes.
//  3. If only the new connection gets a response, it replaces the old one, and the pool closes the others to that broker.
//     It also pings the other brokers now, because they are probably behind the same firewall.
//
// A connection has at most one such dial in progress, so a frozen broker gets one for each open connection.

// overtakeBy is how long the old connection may respond after the new one. After a pause, a broker serves both together.
const overtakeBy = 50 * time.Millisecond

var errForgotten = errors.New("a new connection has replaced this one")

// A pingFunc sends a request that a broker responds to from memory. It may run on two connections concurrently.
type pingFunc[Response any] func(context.Context, *kafkaconn.Conn) (*Response, error)

// pingWith returns a pingFunc that sends req.
func pingWith[Response any, P interface {
	*Response
	kafkawire.Response
}](req kafkawire.Request, v kafkawire.Version) pingFunc[Response] {
	return func(ctx context.Context, cn *kafkaconn.Conn) (*Response, error) {
		resp := new(Response)
		_, err := cn.Exchange(ctx, []kafkawire.Request{req}, []kafkawire.Response{P(resp)}, v, 1)
		return resp, err
	}
}

// needsPing reports whether a ping goes before requests without a lane. A read-only lookup does not yield, but may
// search for its topic with Metadata.
func (l *Lease) needsPing(ctx context.Context, reqs []kafkawire.Request) bool {
	isMetadata := len(reqs) > 0 && reqs[0].APIKey() == kafkawire.APIKeyMetadata
	return isYielding(ctx) || isMetadata && !l.conn.Slow
}

// servesAsPing reports whether the requests cost a broker no more than a ping. In v0, a ping lists all topics too.
func (l *Lease) servesAsPing(reqs []kafkawire.Request, resps []kafkawire.Response, v kafkawire.Version) bool {
	if len(reqs) != 1 || len(resps) != 1 {
		return false
	}
	req, isMetadata := reqs[0].(*kafkawire.MetadataRequest)
	_, isPlain := resps[0].(*kafkawire.MetadataResponse)
	isSmall := isMetadata && !req.AllTopics && !l.conn.Slow
	return isMetadata && isPlain && (isSmall || v == 0)
}

// exchangeAsPing is [Lease.Exchange] if servesAsPing is true.
func (l *Lease) exchangeAsPing(ctx context.Context, req kafkawire.Request, into *kafkawire.MetadataResponse, v kafkawire.Version) (int, error) {
	resp, err := l.prove(ctx, pingWith[kafkawire.MetadataResponse](req, v))
	if err != nil {
		return 0, err
	}
	l.broker.health.lookupSucceeded()
	*into = *resp
	return 1, nil
}

// checkAlive pings the broker, unless it has responded on this lease. A frozen broker, or a connection that a firewall
// has forgotten, would otherwise keep the lane of the next request.
func (l *Lease) checkAlive(ctx context.Context) error {
	if l.responded || l.hasJustResponded() || l.conn.Err() != nil {
		return l.conn.Err()
	}
	slow := l.conn.Slow
	l.conn.Slow = false // a late ping is the broker's fault
	_, err := l.prove(ctx, l.cluster.sendPing)
	l.conn.Slow = slow
	return err
}

// hasJustResponded reports whether the last response is as recent as that of a ping would be. On a slow link, a ping
// for each lease would double the time of a verdict.
func (l *Lease) hasJustResponded() bool {
	return l.cluster.clock.now()-l.conn.respondedAt < min(2*l.broker.activity.latency.Load(), int64(time.Second))
}

// prove is [pingOrReplace] for a lease. Behind a load balancer, a new connection may lead to another broker.
func (l *Lease) prove(ctx context.Context, send pingFunc[kafkawire.MetadataResponse]) (*kafkawire.MetadataResponse, error) {
	c := l.cluster
	resp, err := pingOrReplace(ctx, c, l.broker, l.conn, send)
	l.noteResult(err)
	if err != nil || l.required == nil || l.conn.identified {
		return resp, err
	}
	found, err := c.identify(ctx, l, *l.required)
	if err != nil {
		return nil, err
	}
	return resp, c.requireNode(l, *l.required, found)
}

// pingOrReplace sends a ping on a connection that the caller holds. If only a new connection gets a response, cn
// becomes that connection.
func pingOrReplace[Response any](ctx context.Context, c *Cluster, b *broker, cn *conn, send pingFunc[Response]) (*Response, error) {
	old := cn.Conn
	trial, endTrial := context.WithCancel(context.WithoutCancel(ctx)) // the caller's deadline is no fault of the dial
	var fresh *conn
	var freshResp *Response
	tried := make(chan struct{})
	late := time.AfterFunc(hedgeAfter+2*time.Duration(b.activity.latency.Load()), func() {
		defer close(tried)
		fresh, freshResp = pingOnNew(trial, c, b, old.Slow, send)
		if fresh != nil {
			old.Abort(Timeout, errForgotten)
		}
	})
	resp, err := send(ctx, old)
	endTrial()
	if !late.Stop() {
		<-tried
	}
	if fresh == nil {
		return resp, err
	}
	c.replace(b, cn, fresh)
	return freshResp, nil
}

// pingOnNew returns a new connection and its response, overtakeBy after the response. It returns nil if the ping fails,
// or if ctx ends first.
func pingOnNew[Response any](ctx context.Context, c *Cluster, b *broker, slow bool, send pingFunc[Response]) (*conn, *Response) {
	cn := c.dialExtra(ctx, b)
	if cn == nil {
		return nil, nil
	}
	cn.Slow = slow
	resp, err := send(ctx, cn.Conn)
	if err == nil {
		select {
		case <-time.After(overtakeBy):
			return cn, resp
		case <-ctx.Done():
		}
	}
	cn.Close()
	c.count.closed[closedBroken].Add(1)
	return nil, nil
}

// dialExtra returns a connection that MaxConnectionsPerBroker does not count, or nil. It obeys the backoff of dials.
func (c *Cluster) dialExtra(ctx context.Context, b *broker) *conn {
	c.mu.Lock()
	mayDial := b.health.mayDial(c.clock.now())
	c.mu.Unlock()
	if !mayDial {
		return nil
	}
	cn, err := c.connect(ctx, b)
	if err != nil && ctx.Err() != nil {
		return nil
	}
	c.count.dial(err)
	if err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		b.dialFailed(err, c.clock.now())
	}
	return cn
}

// replace makes cn the fresh connection. The caller holds cn.
func (c *Cluster) replace(b *broker, cn, fresh *conn) {
	b.log.Warn("a connection was silent, but a new one works; check the idle timeout of firewalls on the way")
	cn.Close()
	c.count.closed[closedBroken].Add(1)
	c.mu.Lock()
	defer c.mu.Unlock()
	if cn.epoch == b.epoch { // no earlier replacement has done it
		c.zooKeeper.lose(b)
		for _, ln := range b.lanes {
			ln.lose(b)
		}
	}
	c.reset(b, cn)
	cn.Conn = fresh.Conn
	cn.accepted = fresh.accepted
	cn.epoch = b.epoch
	cn.expires = fresh.expires
	cn.session.Store(fresh.session.Load())
	cn.authorizer = unknown
	cn.identified = false
	if b.identified == cn {
		b.identified = nil
	}
	b.dialSucceeded(cn)
	c.forgottenAt = c.clock.now()
	c.serveQueue()
	c.wake()
}
