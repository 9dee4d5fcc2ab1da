package pool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// identity holds the id of our cluster, so that the pool can reject brokers of other clusters. An address can start to
// lead to another cluster, for example when an IP address is reused. The responses would then look valid, but describe
// the wrong cluster.
type identity struct {
	id atomic.Pointer[string]

	previous   atomic.Pointer[string] // the id that [identity.forget] dropped; nil once the pool has found a cluster again
	generation atomic.Int64           // the result of [Cluster.Generation]
}

// Generation returns how many times the pool has switched clusters. The pool switches when it starts over from the
// bootstrap addresses and finds a different cluster id. When the count changes, callers must discard what they have
// learned about the cluster. Generation takes no lock.
func (c *Cluster) Generation() int64 { return c.id.generation.Load() }

// MaySwitch reports whether the pool may be about to switch to another cluster. It takes no lock.
//
// The pool starts over from the bootstrap addresses after 15 seconds without a response, or when a broker tells it to.
// Those addresses may lead to another cluster by now. So MaySwitch is true in two cases:
//   - The pool has started over, and doesn't know yet which cluster the addresses lead to.
//   - The pool may start over soon: it knows its cluster's id, but half of the 15 seconds have passed without a response.
func (c *Cluster) MaySwitch() bool {
	silence := c.clock.now().Sub(c.respondedAt.Load())

	// The pool starts over once it has had no response for rebootstrapAfter, and may then find another cluster. Warn callers
	// after half that time, because a request that begins now may be retried after the pool has started over.
	startsOverSoon := c.id.id.Load() != nil && silence > rebootstrapAfter/2

	return startsOverSoon || c.id.previous.Load() != nil
}

// withClusterID is the first Metadata version that has the cluster id.
const withClusterID kafkawire.Version = 2

// learn stores the cluster id from a Metadata response, if the pool has no id yet or has dropped it with
// [identity.forget]. It returns true if the new id differs from the dropped one.
func (i *identity) learn(resp *kafkawire.MetadataResponse) (hasSwitched bool) {
	// Kafka before 0.10.1 reports no cluster id.
	if resp.ClusterID != "" && i.id.Load() == nil {
		id := strings.Clone(resp.ClusterID) // a copy, so that the id does not keep the whole response in memory
		i.id.Store(&id)
	}

	previous := i.previous.Load()
	hasSwitched = previous != nil && *previous != resp.ClusterID
	if hasSwitched {
		i.generation.Add(1)
	}

	i.previous.Store(nil)
	return hasSwitched
}

// forget drops the cluster id when the pool starts over from the bootstrap addresses, because the cluster may have been
// recreated with a new id.
func (i *identity) forget() {
	i.previous.Store(cmp.Or(i.id.Load(), new(string)))
	i.id.Store(nil)
}

var errOtherCluster = errors.New("the broker belongs to another cluster")

// get returns the id of our cluster, or "" if the pool knows none.
func (i *identity) get() string {
	if id := i.id.Load(); id != nil {
		return *id
	}
	return ""
}

// require returns an error and marks the connection as broken if the Metadata response comes from another cluster.
func (i *identity) require(c *kafkaconn.Conn, resp *kafkawire.MetadataResponse) error {
	known := i.get()
	if !isForeign(resp.ClusterID, known) {
		return nil
	}
	return c.Break(Unreachable, "Metadata",
		fmt.Errorf("%w, %q and not %q; check whether another cluster has taken over this address", errOtherCluster, Excerpt(resp.ClusterID), Excerpt(known)))
}

// isForeign reports whether id is that of a cluster other than the known one. Either may be "".
func isForeign(id, known string) bool { return known != "" && id != "" && id != known }

// A verifier accepts a new connection to b, and returns its broker list if it has read one.
type verifier func(ctx context.Context, b *broker, cn *kafkaconn.Conn) (*sharedList, error)

// sightIfPinned is like [Cluster.sight], but saves the request if there is no cluster id to compare with. Every connection
// needs it, because the server at an address may change, and a load balancer may choose another one each time.
func (c *Cluster) sightIfPinned(ctx context.Context, b *broker, cn *kafkaconn.Conn) (*sharedList, error) {
	if c.id.get() == "" || cn.Versions().Common(kafkawire.APIKeyMetadata) < withClusterID {
		return nil, nil
	}
	return c.sight(ctx, b, cn)
}

// sight asks a new connection to b for its cluster id and broker list, and records them. It returns the list, or an error
// if the connection leads to another cluster.
func (c *Cluster) sight(ctx context.Context, b *broker, cn *kafkaconn.Conn) (*sharedList, error) {
	resp := new(kafkawire.MetadataResponse)
	if cn.Versions().Common(kafkawire.APIKeyMetadata) >= 0 { // some proxies have no Metadata
		var err error
		if resp, err = cn.Brokers(ctx); err != nil {
			return nil, err
		}
	}
	list := c.shareList(resp)

	c.mu.Lock()
	defer c.mu.Unlock()
	c.noteSighting(b, resp, list)
	return list, c.id.require(cn, resp)
}
