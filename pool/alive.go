package pool

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// A firewall may silently drop an idle connection, which then looks open but never delivers a response. This file
// replaces such connections:
//
//  1. Before the first request on a lease, the pool may ping the broker (see [Lease.needsPing]). If the request itself
//     is cheap, it acts as the ping. Ordinary coordinator lookups skip this step, because the service retries a slow
//     lookup on another broker.
//  2. If the response is late, the pool sends the same ping on a new connection.
//  3. If the old connection responds first, the broker is just slow. If both connections stay silent, the broker is
//     hung. In both cases, the lease keeps the old connection.
//  4. If only the new connection responds, the old one was dropped, or its network thread in the broker is busy. The
//     lease switches to the new connection, and the pool reuses no other connection to that broker. Requests that are
//     still running get more time (see lost_request.go). The pool also pings the other brokers immediately, because they
//     are probably behind the same firewall.

// oldConnGrace keeps the pool from replacing a healthy connection. When a response is late, the pool repeats the request
// on a new connection. A broker that was merely paused responds on both at almost the same time. So after the new
// connection responds, the pool waits this long before it gives up on the old one.
const oldConnGrace = 50 * time.Millisecond

var errReplaced = errors.New("coordsvc closed the connection, because a connection to this broker had gone silent")

// needsPing reports whether to ping the broker before a request. The ping detects a hung broker, or a connection that a
// firewall has dropped. Without the ping, the request could get stuck, and hold up the requests queued behind it (see
// [lane]).
//
// A ping costs a round trip, which is expensive on a slow link, so not every request gets one.
func (l *Lease) needsPing(kind requestKind) bool {
	searchesTopic := kind.api == kafkawire.APIKeyMetadata && !kind.slow // unlike a lookup, this Metadata request may need a ping
	isLookup := kind.waits == never && !l.yields && !searchesTopic
	// An ordinary coordinator lookup needs no ping, because the service retries a slow lookup on another broker. A few
	// other cheap requests, such as DescribeCluster, count as lookups here. No ping is needed either if the broker has
	// already responded on this lease.
	if isLookup || l.responded || l.conn.Err() != nil {
		return false
	}

	// Ping if the last response is older than twice the broker's latency, or older than one second.
	return l.cluster.clock.now().Sub(l.conn.respondedAt) >= min(2*l.broker.activity.latency.Load(), time.Second)
}

// manyBrokers is the cluster size at which pings switch from Metadata to ApiVersions. At about this size, the
// broker list becomes larger than an ApiVersions response.
const manyBrokers = 20

// ping checks that the broker responds on the connection. It normally sends Metadata, so that the pool can compare which
// brokers each broker lists. That reveals a broker that has lost contact with the controllers (see evidence_lists.go).
func (l *Lease) ping(ctx context.Context) error {
	// Send Metadata, except in a large cluster, where ApiVersions saves traffic. With 100 brokers, one round of Metadata
	// pings would fetch 100 lists of 100 brokers each.
	if l.conn.Versions().Common(kafkawire.APIKeyMetadata) >= 0 && !l.mayPingWithoutList() {
		_, err := l.listBrokers(ctx)
		return err
	}
	_, err := l.exchangeOrReplace(ctx, oneRequest(l.cluster.connections.APIVersionsRequest(), new(kafkawire.APIVersionsResponse), l.conn.Versions().APIVersions))
	return err
}

// mayPingWithoutList reports whether a ping may send ApiVersions instead of Metadata, because the cluster is large (see
// manyBrokers) and refreshes cover this broker.
func (l *Lease) mayPingWithoutList() bool {
	l.cluster.mu.Lock()
	isCovered := l.broker.discovered && len(l.broker.sighting.list) >= manyBrokers
	l.cluster.mu.Unlock()
	return isCovered && !l.conn.Versions().Assumed && !l.needsList()
}

// needsList reports whether a response to ApiVersions would prove too little. A SASL listener answers that request without
// a login (see [kafkaconn.Conn.Accepted]), it has no cluster id, and it can't clear a connection that was omitted.
func (l *Lease) needsList() bool {
	l.cluster.mu.Lock()
	defer l.cluster.mu.Unlock()
	lacksList := l.conn.listedAt == longAgo && l.conn.Versions().Common(kafkawire.APIKeyMetadata) >= withClusterID
	return !l.conn.Accepted() || lacksList || l.conn.wasOmitted || l.cluster.isOmitted(l.conn)
}

// listBrokers fetches the broker list with the cheapest possible Metadata request, and checks the cluster id in the
// response.
func (l *Lease) listBrokers(ctx context.Context) (*kafkawire.MetadataResponse, error) {
	v, err := l.Version(kafkawire.APIKeyMetadata)
	if err != nil {
		return nil, err
	}
	req, resp := kafkaconn.BrokersOnly(v)
	if _, err = l.exchangeOrReplace(ctx, oneRequest(req, resp, v)); err != nil {
		return nil, err
	}
	l.noteBrokers(&resp.MetadataResponse)
	if err := l.cluster.id.require(l.conn.Conn, &resp.MetadataResponse); err != nil {
		l.noteResult(err)
		return nil, err
	}
	return &resp.MetadataResponse, nil
}

// noteBrokers records a Metadata response on the lease's connection.
func (l *Lease) noteBrokers(resp *kafkawire.MetadataResponse) {
	c, b := l.cluster, l.broker
	list := c.shareList(resp)
	c.mu.Lock()
	defer c.mu.Unlock()

	hasMovedSince := b.sighting.clusterID != "" && b.sighting.clusterID != resp.ClusterID
	if hasMovedSince && c.cfg.BootstrapOnly { // no id is pinned, so the pool follows this connection, and closes the others
		c.retireConnections(b)
		l.conn.epoch = b.epoch
		b.conns = []*conn{l.conn}
	}
	if !hasMovedSince || c.cfg.BootstrapOnly {
		c.noteSighting(b, resp, list)
	}
	if !isForeign(resp.ClusterID, c.id.get()) {
		c.noteList(l.conn, list)
		c.judge()
		c.serveQueueAt(l.node)
	}
}

// exchangeOrReplace sends one small request and reads its response. If the response is late, it repeats the
// request on a new connection. If the new connection gets a response and the old one still has none, the
// lease switches to the new connection.
func (l *Lease) exchangeOrReplace(ctx context.Context, x exchange) (done int, err error) {
	c, old := l.cluster, l.conn.Conn
	trial, endTrial := context.WithCancel(context.WithoutCancel(ctx)) // the caller's deadline must not count as a failed dial
	var fresh *conn
	tried := make(chan struct{})
	late := time.AfterFunc(hedgeAfter+2*l.broker.activity.latency.Load(), func() {
		defer close(tried)
		if fresh = c.tryOnNew(trial, l.broker, x); fresh != nil {
			old.Abort(Timeout, errReplaced)
		}
	})

	done, err = old.Exchange(ctx, x.reqs, x.resps, x.v, 1)
	endTrial()
	if !late.Stop() {
		<-tried
	}

	if fresh == nil {
		l.noteResult(err)
		return done, err
	}

	c.replace(l.broker, l.conn, fresh)
	l.responded = true
	if l.requiredNode != nil { // behind a load balancer, the new connection may lead to another broker
		found, err := c.identify(ctx, l, *l.requiredNode)
		if err = cmp.Or(err, c.requireNode(l, *l.requiredNode, found)); err != nil {
			return 0, err
		}
	}
	return l.exchange(ctx, x)
}

// tryOnNew repeats a request on a new connection, because the response on the old connection is late. If the new
// connection responds while the old one stays silent, tryOnNew returns the new connection. Otherwise it returns nil. The
// caller must cancel ctx as soon as the original request ends.
func (c *Cluster) tryOnNew(ctx context.Context, b *broker, x exchange) *conn {
	cn := c.dialExtra(ctx, b)
	if cn == nil {
		return nil
	}

	if _, err := cn.Exchange(ctx, x.reqs, []kafkawire.Response{discarded{x.resps[0]}}, x.v, 1); err == nil {
		// The new connection works, but the old one may be about to deliver its response too. So wait briefly. If that
		// response arrives, the caller cancels ctx.
		select {
		case <-time.After(oldConnGrace):
			return cn
		case <-ctx.Done():
		}
	}
	cn.Close()
	c.count.closed[closedBroken].Add(1)
	return nil
}

// discarded is a Response that decodes nothing. tryOnNew uses it when it repeats a request on a new connection. The
// caller's Response can't be used there, because the old connection may be decoding into it at the same time.
type discarded struct{ kafkawire.Response }

func (discarded) Decode([]byte, kafkawire.Version) error { return nil }

// dialExtra opens a connection that doesn't count toward MaxConnectionsPerBroker. It returns nil if the dial fails, or
// if the broker's dial backoff has not ended.
func (c *Cluster) dialExtra(ctx context.Context, b *broker) *conn {
	c.mu.Lock()
	mayDial := b.health.mayDial(c.clock.now())
	c.mu.Unlock()
	if !mayDial {
		return nil
	}

	opened := c.clock.now()
	cn, err := c.connect(ctx, b, c.sightIfPinned)
	if err != nil && ctx.Err() != nil { // a canceled dial says nothing about the broker
		return nil
	}
	c.count.dial(err)
	if err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.dialFailed(b, err, opened)
	}
	return cn
}

// replace swaps the silent connection inside cn for the working one in fresh. It updates cn in place, because a lease still
// points to cn. It also discards the pool's other connections to the broker, which may be dead too (see [Cluster.reset]).
func (c *Cluster) replace(b *broker, cn, fresh *conn) {
	b.log.Warn("a connection was silent, but a new one works, so either one of the broker's network threads was busy, or a firewall has dropped the connection; if this happens often, check the broker's load and disks, and the idle timeout of firewalls between coordsvc and the broker")
	cn.Close()
	c.count.closed[closedBroken].Add(1)

	c.mu.Lock()
	defer c.mu.Unlock()
	if cn.epoch == b.epoch { // this is the first silent connection to b that we notice
		c.suspectRequests(b)
	}
	c.reset(b, cn)

	cn.Conn = fresh.Conn
	cn.accepted = fresh.accepted
	cn.epoch = b.epoch
	cn.opened = fresh.opened
	cn.expires = fresh.expires
	cn.list = fresh.list
	cn.listedAt = longAgo
	cn.session.Store(fresh.session.Load())
	cn.authorizer = unknown
	cn.identifiedUntil = longAgo
	cn.leadsTo = kafkawire.NoNode

	c.admit(b, cn)
	c.pingAllAt = c.clock.now()
	c.serveQueue()
	c.wake()
}
