package pool

import (
	"context"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file identifies the broker on a connection by the groups or transactional ids (keys) that it coordinates. The pool
// first probes a key with a request that succeeds only at the key's coordinator. If the probe succeeds, and the broker
// then says that broker 2 coordinates the key, the connection leads to broker 2. Both responses come from the same broker,
// over one connection, so this works even if that broker's metadata is old. But it can be wrong while the key moves to
// another broker (see settlePause).

const (
	// settlePause is how long identifyByKeys waits before it double-checks an unexpected broker id, so that a leader change
	// can finish. identifyByKeys assumes that a broker that serves a group is the group's coordinator. But while a group
	// moves from broker 1 to broker 2, broker 1 may still serve it, yet name broker 2 as the coordinator.
	settlePause = 500 * time.Millisecond
	// suspectConnLifetime is how much longer a connection may live after identifyByKeys finds that it leads to the wrong
	// broker. That finding may be a mistake, and the pool checks each connection only once. So the connection must expire
	// soon, to let the pool check its replacement.
	suspectConnLifetime = time.Minute
)

// madeUpGroups are unused group names, one for each of the 50 partitions that __consumer_offsets has by default.
//
// Kafka assigns a group to a partition by the Java hash code of its name, modulo 50. The suffixes "aa" to "ay" give
// consecutive hash codes, so they cover 25 partitions. The suffixes "za" to "zy" cover the other 25.
var madeUpGroups = func() (keys []string) {
	// Java's hash code multiplies the next-to-last letter by 31. So "za" hashes 25 × 31 = 775 higher than "aa", and 775
	// modulo 50 is 25.
	for _, prefix := range []string{MadeUpKey + "-a", MadeUpKey + "-z"} {
		for last := 'a'; last < 'z'; last++ {
			keys = append(keys, prefix+string(last))
		}
	}
	return keys
}()

// Identify checks that the connection really leads to the broker [Lease.Node]. Pass a few group ids or transactional ids
// that ListGroups or ListTransactions has returned from that broker's address. A broker lists only the keys that it
// coordinates, so looking up their coordinator reveals which broker sent the list. If that is another broker, the error
// wraps a *[AddressProblem]. If the check is inconclusive, Identify returns nil. The call is unnecessary if
// [Cluster.Identified] is true.
func (l *Lease) Identify(ctx context.Context, t kafkawire.KeyType, keys []string) error {
	seen, err := l.identifyByKeys(ctx, l.node, t, keys)
	if err != nil || seen.node == kafkawire.NoNode {
		return err
	}
	return l.cluster.requireNode(l, l.node, l.cluster.reconcileNodeID(l, seen.node))
}

// askByGroups finds out a broker's id by checking which made-up groups (see madeUpGroups) the broker serves, and which id
// Kafka names as their coordinator. It returns NoNode if the result is inconclusive. It needs the DESCRIBE permission on
// those groups, and works only if the broker leads a partition of __consumer_offsets.
func (c *Cluster) askByGroups(ctx context.Context, l *Lease, expected int32) (int32, error) {
	if c.clock.now() < c.noProbesUntil.Load() {
		return kafkawire.NoNode, nil
	}
	seen, err := l.identifyByKeys(ctx, expected, kafkawire.KeyTypeGroup, madeUpGroups)
	if seen.denied {
		c.noProbesUntil.Store(c.clock.now().Add(askAgainAfter))
	}
	// This method works only if a broker rejects the groups that it doesn't coordinate. Some Kafka-compatible servers accept
	// every group on every node, so seen.node could be any node. Such servers never return NOT_COORDINATOR. So if seen.node
	// is not the expected node, believe it only if this broker has returned that error.
	if seen.node != expected && !seen.sawNotCoordinator {
		return kafkawire.NoNode, err
	}
	return seen.node, err
}

// keyEvidence is what [Lease.probeKeys] has learned about a broker's id, by checking which keys the broker coordinates.
type keyEvidence struct {
	node              int32 // the coordinator that the broker names for the keys it serves; NoNode if none or several
	sawNotCoordinator bool  // the broker returned NOT_COORDINATOR for at least one key
	denied            bool  // an ACL denied a probe
}

// identifyByKeys finds out a broker's id from the keys that the broker coordinates. The result can be wrong right after
// a partition has moved. So if the id is not the expected one, identifyByKeys checks again after settlePause. It returns
// an unexpected id only if both checks agree.
func (l *Lease) identifyByKeys(ctx context.Context, expected int32, t kafkawire.KeyType, keys []string) (keyEvidence, error) {
	first, err := l.probeKeys(ctx, expected, t, keys)
	if err != nil || first.node == expected || first.node == kafkawire.NoNode {
		return first, err
	}
	select {
	case <-time.After(settlePause):
	case <-ctx.Done():
		return keyEvidence{node: kafkawire.NoNode}, canceledWait(ctx.Err())
	}
	second, err := l.probeKeys(ctx, expected, t, keys)
	if second.node == first.node {
		l.conn.expires = min(l.conn.expires, l.cluster.clock.now().Add(suspectConnLifetime))
	} else if second.node != expected {
		second.node = kafkawire.NoNode
	}
	return second, err
}

// probeKeys tries to find out the id of the broker at the other end of the connection. First it uses [Lease.Probe] to find
// the keys (group ids or transactional ids) that this broker serves. Then it looks those keys up with FindCoordinator,
// which should return the broker's own id.
//
// A few keys are often enough to confirm that this is the expected broker, so probeKeys uses batches of 1, 2, 4 and so on.
// A small first batch also keeps the broker's log short if an ACL denies the keys, because Kafka logs each denied key.
func (l *Lease) probeKeys(ctx context.Context, expected int32, t kafkawire.KeyType, keys []string) (keyEvidence, error) {
	seen := keyEvidence{node: kafkawire.NoNode}
	var named []int32
	for size := 1; len(keys) > 0 && !slices.Contains(named, expected); size *= 2 {
		some := keys[:min(size, len(keys))]
		keys = keys[len(some):]
		codes, err := l.Probe(ctx, t, some)
		if KindOf(err) == Unsupported {
			return seen, nil
		}
		if err != nil {
			return seen, err
		}

		var served []string
		for n, code := range codes {
			switch code {
			case kafkawire.ErrNone:
				served = append(served, some[n])
			case kafkawire.ErrNotCoordinator:
				seen.sawNotCoordinator = true
			default:
				// Stop probing on any other error code, because the broker's answers may be unreliable. For example, a broker that
				// is still loading may claim keys that have since moved to another coordinator. If the error is an ACL denial,
				// tell the caller.
				seen.denied = code == kafkawire.ErrGroupAuthorizationFailed || code == kafkawire.ErrTransactionalIDAuthorizationFailed
				return seen, nil
			}
		}

		nodes, err := l.coordinators(ctx, t, served)
		if err != nil {
			return seen, err
		}
		named = append(named, nodes...)
	}

	if named = slices.Compact(named); len(named) == 1 {
		seen.node = named[0]
	}
	return seen, nil
}

// coordinators returns the node id of each key's coordinator, or NoNode if the key's lookup returns an error code. A
// lookup can make Kafka create a missing internal topic, such as __consumer_offsets. So pass only keys that the broker has
// already served, which proves that the topic exists.
func (l *Lease) coordinators(ctx context.Context, t kafkawire.KeyType, keys []string) ([]int32, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	reqs, resps := make([]kafkawire.Request, len(keys)), make([]kafkawire.Response, len(keys))
	for n, key := range keys {
		reqs[n], resps[n] = &kafkawire.FindCoordinatorRequest{KeyType: t, Keys: []string{key}}, new(kafkawire.FindCoordinatorResponse)
	}
	if _, err := l.Exchange(ctx, reqs, resps, l.FindCoordinatorVersion(), probeWindow); err != nil {
		return nil, err
	}
	nodes := make([]int32, len(keys))
	for n := range nodes {
		nodes[n] = kafkawire.NoNode
		if rows := resps[n].(*kafkawire.FindCoordinatorResponse).Coordinators; len(rows) == 1 && rows[0].ErrorCode == kafkawire.ErrNone {
			nodes[n] = max(rows[0].NodeID, kafkawire.NoNode)
		}
	}
	return nodes, nil
}
