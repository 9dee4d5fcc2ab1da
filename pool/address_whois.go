package pool

import (
	"context"
	"math"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file finds out which broker is at the other end of a connection, for callers that need one specific broker. No
// Kafka response names its sender, so the pool uses the indirect methods below. It tries methods 2 and 3 only if an ACL
// rules out method 1.
//
//  1. A broker returns only its own broker configs. If it is asked for another broker's configs, it refuses, and the error
//     message contains its own id. This works from Kafka 0.11 on, and needs DESCRIBE_CONFIGS on the cluster.
//  2. From Kafka 4.4 on, a broker refuses an ApiVersions request that carries another broker's id (KIP-1242). This needs
//     no ACL.
//  3. A broker serves only the groups that it coordinates. So the pool finds a group that the broker serves, and gets the
//     id of that group's coordinator from FindCoordinator. See address_whois_keys.go.

// askAgainAfter is how long the pool waits before it repeats a check whose outcome is unlikely to change soon. It applies
// after a [comparison] has found a single cluster behind all bootstrap addresses. It also applies after a lasting failure
// to get a broker's id, such as an ACL denial. Kafka logs each denial, so frequent retries would fill its log.
const askAgainAfter = 10 * time.Minute

// checkAgainAfter is how long the pool waits before it asks brokers for their node ids again, after such a request has
// failed. It applies to failures that may be temporary, such as REQUEST_TIMED_OUT.
const checkAgainAfter = 30 * time.Second

// unexpectedID extracts a broker's id from an error message. A Kafka or Redpanda broker reveals its id in this way if a
// request asks for the configs of a different broker.
var unexpectedID = regexp.MustCompile(`^Unexpected broker id.*? expected (\d+)`)

// identify returns the id of the broker on a lease's connection, or NoNode if the pool can't tell. It normally remembers
// the result for the connection. expectedID is the caller's best guess, which identify tests first (see askByConfigs).
func (c *Cluster) identify(ctx context.Context, l *Lease, expectedID int32) (int32, error) {
	if c.clock.now() < l.conn.identifiedUntil {
		return c.reconcileNodeID(l, l.conn.leadsTo), nil
	}
	node, err := c.askByConfigs(ctx, l, expectedID)
	for _, ask := range []func(context.Context, *Lease, int32) (int32, error){c.askByVersions, c.askByGroups} {
		if err == nil && node == kafkawire.NoNode && c.IDsDenied() && !c.IDsPaused() && len(c.listedNodes()) > 1 {
			node, err = ask(ctx, l, expectedID)
		}
	}
	if err != nil {
		return kafkawire.NoNode, err
	}

	if node == kafkawire.NoNode && c.IDsPaused() { // record nothing, so that the connection is checked after the pause
		c.mu.Lock()
		defer c.mu.Unlock()

		return c.leadsTo(l.broker), nil
	}

	return c.reconcileNodeID(l, node), nil
}

// reconcileNodeID records which broker the lease's connection leads to, and returns that broker's id. The caller passes
// NoNode if it couldn't identify the broker. The result is then the id found on another open connection to the same
// address, if any.
func (c *Cluster) reconcileNodeID(l *Lease, node int32) int32 {
	b, cn := l.broker, l.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	isNews := node != cn.leadsTo && node != b.node.Load()
	cn.noteIdentity(node, c.clock.now())
	if node == kafkawire.NoNode {
		return c.leadsTo(b)
	}
	if isNews { // noteProblems scans all brokers, so skip it in the usual case that the id is right
		c.noteProblems()
	}
	return node
}

// noteIdentity records which broker the connection leads to. A failure to find out is not final, because an ACL may change.
func (c *conn) noteIdentity(node int32, now instant) {
	if node != kafkawire.NoNode {
		c.identifiedUntil = endOfTime
	} else if now >= c.identifiedUntil {
		c.identifiedUntil = now.Add(askAgainAfter)
	}
	c.leadsTo = node
}

// Identified reports whether the pool has found out which broker actually responds at the given node's address. It is also
// true if the pool knows at most one broker, because brokers cannot be confused then. It sends no request.
func (c *Cluster) Identified(node int32) bool {
	c.mu.Lock()
	isKnown := slices.ContainsFunc(c.byNode[node], func(b *broker) bool { return c.leadsTo(b) != kafkawire.NoNode })
	c.mu.Unlock()
	return isKnown || len(c.listedNodes()) < 2
}

// IDsDenied reports whether Kafka denied the pool's last attempt to read a broker's id from its configs. If so, granting
// DESCRIBE_CONFIGS on the cluster would let the pool identify every broker.
func (c *Cluster) IDsDenied() bool { return c.idsDenied.Load() }

// IDsPaused reports whether the pool has briefly stopped asking brokers for their ids, because such a request has
// failed. During the pause, an address that has not been checked yet (see [Cluster.Identified]) could lead to the wrong
// broker without the pool noticing.
func (c *Cluster) IDsPaused() bool { return c.clock.now() < c.idsPausedUntil.Load() }

// listedNodes returns the ids of the brokers whose addresses the pool knows.
func (c *Cluster) listedNodes() (nodes []int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range c.brokers {
		if node := b.node.Load(); node != kafkawire.NoNode {
			nodes = append(nodes, node)
		}
		for _, m := range b.sharedBy {
			nodes = append(nodes, m.NodeID)
		}
	}
	return nodes
}

// describeBroker reads the named configs of a broker. It may skip the request and return nil without an error, for example
// if access was recently denied, or if the pool has paused its requests for broker ids (see [Cluster.IDsPaused]).
func (c *Cluster) describeBroker(ctx context.Context, l *Lease, node int32, settings ...string) (*kafkawire.DescribedConfigs, error) {
	v := l.conn.Versions().Common(kafkawire.APIKeyDescribeConfigs)
	if v < 0 || c.IDsPaused() || c.clock.now() < c.noIDsUntil.Load() {
		return nil, nil // no configs, but no error either, because the connection still works
	}
	req := &kafkawire.DescribeConfigsRequest{Resources: []kafkawire.ConfigResource{
		{Type: kafkawire.ConfigResourceBroker, Name: strconv.Itoa(int(node)), Settings: settings},
	}}
	var resp kafkawire.DescribeConfigsResponse
	if _, err := l.send(ctx, oneRequest(req, &resp, v)); err != nil {
		return nil, err
	}
	if len(resp.Resources) != 1 {
		return nil, nil // no configs, but no error either, because the connection still works
	}
	return &resp.Resources[0], nil
}

// askByConfigs returns the id of the broker at the other end of l, or NoNode if the response doesn't show
// the id. It requests the configs of the expected broker. Any other broker refuses that request, and names
// its own id in the error message.
func (c *Cluster) askByConfigs(ctx context.Context, l *Lease, expected int32) (int32, error) {
	r, err := c.describeBroker(ctx, l, expected, "broker.id", "node.id")
	if r == nil {
		return kafkawire.NoNode, err
	}

	c.idsDenied.Store(r.ErrorCode == kafkawire.ErrClusterAuthorizationFailed)
	switch r.ErrorCode {
	case kafkawire.ErrNone:
		// Success alone doesn't prove that this is the expected broker, because a proxy may return configs for any broker id.
		// So check the value of broker.id or node.id.
		if slices.ContainsFunc(r.Settings, func(s kafkawire.ConfigSetting) bool { return s.Value == strconv.Itoa(int(expected)) }) {
			return expected, nil
		}
	case kafkawire.ErrInvalidRequest:
		if match := unexpectedID.FindStringSubmatch(r.ErrorMessage); match != nil {
			if node, err := strconv.ParseInt(match[1], 10, 32); err == nil {
				return int32(node), nil
			}
		}
	case kafkawire.ErrUnknownServerError, kafkawire.ErrRequestTimedOut:
		c.pauseIDs()
	default:
		c.noIDsUntil.Store(c.clock.now().Add(askAgainAfter))
	}

	return kafkawire.NoNode, nil
}

// askByVersions identifies a broker by sending ApiVersions with one node id after another, until the broker accepts one
// (KIP-1242). A proxy may accept every id, so askByVersions first sends an id that no broker has, and returns NoNode
// unless that id is refused.
func (c *Cluster) askByVersions(ctx context.Context, l *Lease, expected int32) (int32, error) {
	const withNodeID, nobody = 5, math.MaxInt32
	id := c.id.id.Load()
	if id == nil || l.conn.Versions().Common(kafkawire.APIKeyAPIVersions) < withNodeID {
		return kafkawire.NoNode, nil
	}
	for _, node := range append([]int32{nobody, expected}, c.listedNodes()...) {
		req, resp := c.connections.APIVersionsRequest(), new(kafkawire.APIVersionsResponse)
		req.ClusterID, req.NodeID = id, node
		if _, err := l.send(ctx, oneRequest(req, resp, withNodeID)); err != nil {
			return kafkawire.NoNode, err
		}
		if resp.ErrorCode == kafkawire.ErrNone && node != nobody {
			return node, nil
		}
		if resp.ErrorCode != kafkawire.ErrRebootstrapRequired {
			break
		}
	}
	return kafkawire.NoNode, nil
}

func (c *Cluster) pauseIDs() { c.idsPausedUntil.Store(c.clock.now().Add(checkAgainAfter)) }

// leadsTo returns the id of the broker that actually responds at b's address. It returns NoNode if that broker has not
// been identified on a connection that is still open. If the connections disagree, a wrong broker wins.
// The caller holds c.mu.
func (c *Cluster) leadsTo(b *broker) int32 {
	found := kafkawire.NoNode
	for _, cn := range b.conns {
		isWrong := cn.leadsTo != kafkawire.NoNode && cn.leadsTo != b.node.Load()
		if found == kafkawire.NoNode || isWrong {
			found = cn.leadsTo
		}
	}
	return found
}

// acquireIdentified acquires a connection, and also returns the id of the broker at its other end, or NoNode.
//
// Some servers close the connection when asked for their node id, and the caller should still get a
// connection to them. So acquireIdentified asks on at most two connections. If both attempts fail, the whole
// pool stops asking brokers for node ids for a while (see [Cluster.IDsPaused]). acquireIdentified then
// acquires a third connection, without asking for the id.
func (c *Cluster) acquireIdentified(ctx context.Context, want Want, expected int32) (*Lease, int32, error) {
	for attempt := 1; ; attempt++ {
		lease, err := c.acquire(ctx, want, c.cfg.MaxWaiters)
		if err != nil {
			return nil, kafkawire.NoNode, err
		}
		found, err := c.identify(ctx, lease, expected)
		if err == nil {
			return lease, found, nil
		}
		lease.Release()
		if kind := KindOf(err); kind != Unreachable && kind != InvalidAnswer || attempt > 2 {
			return nil, kafkawire.NoNode, err
		}
		if attempt == 2 {
			c.pauseIDs()
		}
	}
}
