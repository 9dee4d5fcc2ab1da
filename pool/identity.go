package pool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// identity is the id of the cluster. An address can move to a broker of another cluster, for example when
// an IP address is reused. The responses of that broker look right but are wrong.
type identity struct {
	id  atomic.Pointer[string]
	saw func(addr string, resp *kafkawire.MetadataResponse) // is called with each response that [identity.verify] checks

	previous   atomic.Pointer[string] // the id before the pool started over; nil once it has found a cluster again
	generation atomic.Int64           // see [Cluster.Generation]
}

// Generation counts how often the pool has started over from the bootstrap addresses, and found a cluster with another id.
// What a caller has learned about the cluster holds only for one generation. It takes no lock.
func (c *Cluster) Generation() int64 { return c.id.generation.Load() }

// MaySwitch reports whether the pool is starting over, or will within seconds unless a broker responds. A request that is
// retried for that long may reach another cluster. It takes no lock.
func (c *Cluster) MaySwitch() bool {
	silence := time.Duration(c.clock.now() - c.respondedAt.Load())
	startsOverSoon := c.id.id.Load() != nil && silence > rebootstrapAfter/2

	return startsOverSoon || c.id.previous.Load() != nil
}

// withClusterID is the first Metadata version that has the cluster id.
const withClusterID kafkawire.Version = 2

// learn keeps the id of the first response that has one (Kafka 0.10.1 and later). It reports whether the pool has
// switched clusters.
func (i *identity) learn(resp *kafkawire.MetadataResponse) (hasSwitched bool) {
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

// forget drops the id when the pool starts over, because the cluster may have been recreated with a new one.
func (i *identity) forget() {
	i.previous.Store(cmp.Or(i.id.Load(), new(string)))
	i.id.Store(nil)
}

var errOtherCluster = errors.New("the broker belongs to another cluster")

// verify passes a Metadata response to the function saw, and then to [identity.require].
func (i *identity) verify(c *kafkaconn.Conn, resp *kafkawire.MetadataResponse) error {
	i.saw(c.Addr(), resp)
	return i.require(c, resp)
}

// require breaks the connection if its Metadata response comes from another cluster.
func (i *identity) require(c *kafkaconn.Conn, resp *kafkawire.MetadataResponse) error {
	known := i.id.Load()
	if known == nil || resp.ClusterID == "" || resp.ClusterID == *known {
		return nil
	}
	return c.Break(Unreachable, "Metadata",
		fmt.Errorf("%w, %q and not %q; check whether another cluster has taken over this address", errOtherCluster, Excerpt(resp.ClusterID), Excerpt(*known)))
}

// check verifies that a new connection leads to our cluster. Every connection needs this, because the server at an
// address may change, and a load balancer may send each connection to a different server.
func (i *identity) check(ctx context.Context, c *kafkaconn.Conn) error {
	if i.id.Load() == nil || c.Versions().Common(kafkawire.APIKeyMetadata) < withClusterID {
		return nil
	}
	resp, err := c.Brokers(ctx)
	if err != nil {
		return err
	}
	return i.verify(c, resp)
}
