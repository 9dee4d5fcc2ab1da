package pool

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/internal/waits"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file queues the requests that can block a broker thread. Each queue is called a lane, and lets only one exchange
// through at a time. An exchange is one or more requests on one connection. overdue.go explains why lanes are needed.

// laneOf returns the lane (a one-at-a-time queue) for a kind of request that can block a broker's thread. Requests that
// need ZooKeeper share one lane across all brokers. The other blocking requests have one lane per broker and API.
func (l *Lease) laneOf(kind requestKind) *lane {
	if kind.waits == forZooKeeper {
		return l.cluster.zooKeeper
	}
	l.cluster.mu.Lock()
	defer l.cluster.mu.Unlock()
	if l.broker.lanes[kind.api] == nil {
		l.broker.lanes[kind.api] = newBrokerLane(kind.api, l.cluster.cfg.OneHandler)
	}
	return l.broker.lanes[kind.api]
}

// newBrokerLane returns a new lane for one API of one broker. isCommand is true if coordsvc runs as a one-off command,
// not as a server. The lane's errors then advise running the command again, instead of restarting coordsvc.
func newBrokerLane(api kafkawire.APIKey, isCommand bool) *lane {
	ln := newLane(fmt.Sprintf("coordsvc is holding the request back, because the broker has not responded to an earlier request (%s)", api))
	ln.advice = "; if that response was lost, a restart of this coordsvc instance ends the wait"
	if isCommand {
		ln.advice = "; if that response was lost, run the command again"
	}
	return ln
}

// newZooKeeperLane returns the lane (a one-at-a-time queue) for requests that need ZooKeeper. All brokers share this lane.
// isCommand is true if coordsvc runs as a one-off command, not as a server.
func newZooKeeperLane(isCommand bool) *lane {
	ln := newLane("ZooKeeper is probably down: a broker has not responded to a request that needs it")
	ln.zooKeeper = true

	// Advise a restart only for a server. While ZooKeeper is down, each rerun of a command would block another
	// broker thread.
	if !isCommand {
		ln.advice = "; if ZooKeeper is up, the response may have been lost, and a restart of this coordsvc instance ends the wait"
	}
	return ln
}

// hasConfigs reports whether a response has the configs of a topic, which proves that ZooKeeper works. An error for a
// topic proves nothing, because the broker can return it without asking ZooKeeper.
func hasConfigs(resp kafkawire.Response) bool {
	r, ok := resp.(*kafkawire.DescribeConfigsResponse)
	return ok && slices.ContainsFunc(r.Resources, func(d kafkawire.DescribedConfigs) bool { return d.ErrorCode == kafkawire.ErrNone })
}

// expectedWork returns the extra time that a healthy broker may need for a large request, so that the delay
// doesn't look like an outage. Only DescribeConfigs gets extra time, because a broker that uses ZooKeeper
// reads the configs one topic at a time.
func expectedWork(req kafkawire.Request) time.Duration {
	const perTopic = 2 * time.Millisecond
	if r, ok := req.(*kafkawire.DescribeConfigsRequest); ok {
		return time.Duration(len(r.Resources)-1) * perTopic
	}
	return 0
}

type oneHandlerKey struct{}

// OneHandler returns a context for background work that must not use up the brokers' request handler threads. While
// ZooKeeper is down, each request that needs ZooKeeper blocks one of these threads. With the returned context, such
// requests block at most one thread in the whole cluster. [Config.OneHandler] sets the same limit for a whole pool.
//
// A request that waits for ZooKeeper can keep its thread blocked even after its connection breaks. A retry could block a
// second thread. So after such a break, ZooKeeper requests that use the returned context fail until one of these happens:
//   - A response to another caller shows that ZooKeeper works.
//   - The broker that got the last ZooKeeper request leaves the cluster. That is the broker with the blocked thread,
//     unless another caller has sent such a request to a different broker since.
//   - A caller passes the lost request to [Cluster.ForgetLookup] (FindCoordinator only).
//   - 30 seconds pass. This applies only if the connection broke before the request became slow (see slowAfter), because
//     the broker may then just have restarted. A request that was already slow has probably blocked its thread.
func OneHandler(ctx context.Context) context.Context {
	return context.WithValue(ctx, oneHandlerKey{}, true)
}

// WaitsForZooKeeper reports whether a broker's thread is probably blocked on ZooKeeper because of a request
// from this pool.
func (c *Cluster) WaitsForZooKeeper() bool {
	ln := c.zooKeeper
	ln.mu.Lock()
	defer ln.mu.Unlock()
	return ln.isSlow() || ln.pause > 0
}

// exchangeIn waits for its turn in a [lane] (a one-at-a-time queue), and then sends the requests and reads
// their responses.
func (l *Lease) exchangeIn(ctx context.Context, ln *lane, x exchange) (int, error) {
	oneHandler := l.cluster.cfg.OneHandler || ctx.Value(oneHandlerKey{}) != nil
	entered := l.beginWait(ctx, waits.Lane, x.api())
	err := ln.enter(ctx, l, x.reqs[0], ln.zooKeeper && oneHandler)
	entered()
	if err != nil {
		return 0, err
	}
	done, err := l.exchange(ctx, x)
	if err != nil && l.conn.Unanswered() {
		err = ln.explain(err)
		l.cluster.awaitResponse(ln, l.broker, l.conn, x.api())
		return done, err
	}
	ln.leave(true, err == nil && (!ln.zooKeeper || slices.ContainsFunc(x.resps, hasConfigs)))
	return done, err
}

// forgetRequests stops waiting for b to answer its outstanding requests, so that they no longer block a [lane]. Call it
// when b has left the cluster. The caller holds c.mu.
func (c *Cluster) forgetRequests(b *broker) {
	c.zooKeeper.forget(b)
	for _, ln := range b.lanes {
		ln.forget(b)
	}
}
