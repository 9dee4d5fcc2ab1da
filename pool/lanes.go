package pool

import (
	"context"
	"fmt"
	"slices"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file chooses the lane of a request, and sends the request through it. overdue.go says why there are lanes.

// fromMemory has the APIs that need no lane, because brokers respond to them from memory. Add an API only if Kafka's
// source shows this, for ZooKeeper and for KRaft. docs/operations.md has the findings.
var fromMemory = []kafkawire.APIKey{
	kafkawire.APIKeyFindCoordinator, // unless it creates its topic, see [Lease.ExpectZooKeeper]
	kafkawire.APIKeyMetadata,
	kafkawire.APIKeyAPIVersions,
	kafkawire.APIKeyDescribeACLs,
	kafkawire.APIKeyDescribeCluster,
}

// laneOf returns the lane of requests, or nil. All brokers share the lane of ZooKeeper. For each other API, each
// broker has its own.
func (l *Lease) laneOf(reqs []kafkawire.Request) *lane {
	if l.expectsZooKeeper || slices.ContainsFunc(reqs, describesTopics) && l.UsesZooKeeper() {
		return l.cluster.zooKeeper
	}
	n := slices.IndexFunc(reqs, func(r kafkawire.Request) bool { return !slices.Contains(fromMemory, r.APIKey()) })
	if n < 0 {
		return nil
	}
	key := reqs[n].APIKey()
	l.cluster.mu.Lock()
	defer l.cluster.mu.Unlock()
	if l.broker.lanes[key] == nil {
		l.broker.lanes[key] = newLane(fmt.Sprintf("the broker has not responded to an earlier request (%s)", key))
	}
	return l.broker.lanes[key]
}

func newZooKeeperLane() *lane {
	ln := newLane("ZooKeeper is probably down: a broker has not responded to a request that needs it")
	ln.zooKeeper = true
	return ln
}

// describesTopics reports whether a request is for the settings of topics, which a broker reads from ZooKeeper.
func describesTopics(req kafkawire.Request) bool {
	r, ok := req.(*kafkawire.DescribeConfigsRequest)
	return ok && slices.ContainsFunc(r.Resources, func(r kafkawire.ConfigResource) bool { return r.Type == kafkawire.ConfigResourceTopic })
}

// hasSettings reports whether a response shows that ZooKeeper works. A broker refuses a topic without ZooKeeper.
func hasSettings(resp kafkawire.Response) bool {
	r, ok := resp.(*kafkawire.DescribeConfigsResponse)
	return ok && slices.ContainsFunc(r.Resources, func(d kafkawire.DescribedConfigs) bool { return d.ErrorCode == kafkawire.ErrNone })
}

// UsesZooKeeper reports whether the broker keeps the state of the cluster in ZooKeeper.
func (l *Lease) UsesZooKeeper() bool {
	const (
		leaderAndIsr kafkawire.APIKey  = 4  // KRaft does not offer it
		firstOfKRaft kafkawire.Version = 10 // of Metadata
	)
	return l.Offers(leaderAndIsr) || l.conn.Versions().Common(kafkawire.APIKeyMetadata) < firstOfKRaft
}

// ExpectZooKeeper treats all requests until Release like those for the settings of topics, which wait for ZooKeeper.
// Call it before a lookup that may create its internal topic, if [Lease.UsesZooKeeper] is true.
func (l *Lease) ExpectZooKeeper() {
	l.ExpectSlow()
	l.expectsZooKeeper = true
}

type oneHandlerKey struct{}

// OneHandler returns a context for work in the background. Its requests obey [Config.OneHandler], until ZooKeeper has
// responded to another caller.
func OneHandler(ctx context.Context) context.Context {
	return context.WithValue(ctx, oneHandlerKey{}, true)
}

// WaitsForZooKeeper reports whether a request of this pool probably holds a thread of a broker until ZooKeeper returns.
func (c *Cluster) WaitsForZooKeeper() bool {
	ln := c.zooKeeper
	ln.mu.Lock()
	defer ln.mu.Unlock()
	return ln.isSlow() || ln.pause > 0
}

// exchangeIn is [Lease.Exchange] for requests with a lane.
func (l *Lease) exchangeIn(ctx context.Context, ln *lane, reqs []kafkawire.Request, resps []kafkawire.Response, v kafkawire.Version, window int) (int, error) {
	if err := l.checkAlive(ctx); err != nil {
		return 0, err
	}
	oneHandler := l.cluster.cfg.OneHandler || ctx.Value(oneHandlerKey{}) != nil
	if err := ln.enter(ctx, l, ln.zooKeeper && oneHandler); err != nil {
		return 0, err
	}
	done, err := l.exchange(ctx, reqs, resps, v, window)
	if err != nil && l.conn.Unanswered() {
		err = ln.explain(err)
		l.cluster.awaitResponse(ln, l.broker, l.conn)
		return done, err
	}
	ln.leave(err == nil && (!ln.zooKeeper || slices.ContainsFunc(resps, hasSettings)))
	return done, err
}

// forgetRequests frees the lanes from a broker that has left the cluster. c.mu is held.
func (c *Cluster) forgetRequests(b *broker) {
	c.zooKeeper.forget(b)
	for _, ln := range b.lanes {
		ln.forget(b)
	}
}
