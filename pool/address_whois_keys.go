package pool

import (
	"context"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file identifies a broker by its keys. If a broker serves a key, and also says that broker 2 coordinates this
// key, it is broker 2. Both responses come from one connection, so a broker with stale metadata still agrees with itself.

const (
	// settlePause is the pause between two probes. It outlasts the time for which a broker may still serve a partition
	// after it has named the new leader.
	settlePause = 500 * time.Millisecond
	// inferredFor is how long a connection stays open after its keys have shown that it leads to the wrong broker. The
	// next connection is checked again, so a wrong conclusion does not last.
	inferredFor = time.Minute
)

// madeUpGroups are unused group names, one for each of the 50 partitions that __consumer_offsets has by default. Each prefix
// gives 25 consecutive hashes. The two runs are 25 × 31 apart, which is 25 modulo 50, so they cover all partitions.
var madeUpGroups = func() (keys []string) {
	for _, prefix := range []string{MadeUpKey + "-a", MadeUpKey + "-z"} {
		for last := 'a'; last < 'z'; last++ {
			keys = append(keys, prefix+string(last))
		}
	}
	return keys
}()

// Identify finds out which broker responds on the connection, from a few groups or transactional ids that this broker
// has listed. Call it unless [Cluster.Identified] is true. If the keys point to a broker other than [Lease.Node], the
// error wraps a *[AddressProblem]. If they are inconclusive, Identify returns nil.
func (l *Lease) Identify(ctx context.Context, t kafkawire.KeyType, keys []string) error {
	seen, err := l.identifyBy(ctx, l.node, t, keys)
	if err != nil || seen.node == kafkawire.NoNode {
		return err
	}
	return l.cluster.requireNode(l, l.node, l.cluster.noteID(l, seen.node))
}

// askByGroups identifies a broker by probing madeUpGroups. That works only with DESCRIBE on all groups, and only if the
// broker leads a partition of __consumer_offsets.
func (c *Cluster) askByGroups(ctx context.Context, l *Lease, expected int32) (int32, error) {
	if c.clock.now() < c.noProbesUntil.Load() {
		return kafkawire.NoNode, nil
	}
	seen, err := l.identifyBy(ctx, expected, kafkawire.KeyTypeGroup, madeUpGroups)
	if seen.denied {
		c.noProbesUntil.Store(c.clock.now() + int64(askAgainAfter))
	}
	if seen.node != expected && !seen.refuses { // some vendors serve every group on every node
		return kafkawire.NoNode, err
	}
	return seen.node, err
}

// keyEvidence is what some keys show about a broker.
type keyEvidence struct {
	node    int32 // the coordinator that the broker names for all keys that it serves; NoNode if there is no single one
	refuses bool  // the broker does not serve all keys
	denied  bool
}

// identifyBy identifies a broker by the keys that it serves. If they point to an unexpected broker, it probes again
// after settlePause and believes the result only if both probes agree, because a partition may just have moved.
func (l *Lease) identifyBy(ctx context.Context, expected int32, t kafkawire.KeyType, keys []string) (keyEvidence, error) {
	first, err := l.look(ctx, expected, t, keys)
	if err != nil || first.node == expected || first.node == kafkawire.NoNode {
		return first, err
	}
	select {
	case <-time.After(settlePause):
	case <-ctx.Done():
		return keyEvidence{node: kafkawire.NoNode}, canceledWait(ctx.Err())
	}
	second, err := l.look(ctx, expected, t, keys)
	if second.node == first.node {
		l.conn.expires = min(l.conn.expires, l.cluster.clock.now()+int64(inferredFor))
	} else if second.node != expected {
		second.node = kafkawire.NoNode
	}
	return second, err
}

// look finds out which keys the broker serves, and which broker it names as their coordinator. It probes in batches of
// 1, 2, 4 and so on, and stops early. So an ACL that denies all keys costs only one line in the broker's log, and the
// expected broker has to refuse only a few keys.
func (l *Lease) look(ctx context.Context, expected int32, t kafkawire.KeyType, keys []string) (keyEvidence, error) {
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
				seen.refuses = true
			default: // inconclusive: a broker that is loading a partition may serve others that it lost minutes ago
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

// coordinators looks up the coordinator of each key, with NoNode for a key that has an error. Pass only keys that the
// broker serves, because otherwise the lookup might create their internal topic.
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
