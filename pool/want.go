package pool

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// Want describes the broker that a caller needs. The zero value accepts every broker.
type Want struct {
	// FindCoordinator is the lowest version of FindCoordinator that the broker must support.
	FindCoordinator kafkawire.Version

	// Node is the id of the only broker that the caller accepts. Nil accepts every broker.
	Node *int32

	// Addr is the address, host:port, of the only broker that the caller accepts. Empty accepts
	// every broker.
	Addr string

	// Avoid lists the addresses of brokers that the caller would rather not use. The pool picks such a broker only if no
	// better broker is connected (see [Cluster.rank]). If the better brokers' connections are merely busy, the caller waits
	// for one to become free.
	Avoid []string

	yields     bool // the caller's context comes from [Yielding]
	mayPreempt bool // this caller may take a connection from a low-priority caller; false for the pool's own requests
}

// ErrUnknownBroker means that the pool doesn't know the broker that a [Want] asks for. For example, the cluster has never
// listed that node id, or no longer lists that address, or broker discovery is off.
var ErrUnknownBroker = errors.New("unknown broker")

// oneBroker reports whether only one broker can serve the caller.
func (w *Want) oneBroker() bool { return w.Node != nil || w.Addr != "" }

// matchesNodeAndAddr reports whether b matches w.Node and w.Addr. Unlike [Want.accepts], it ignores API versions.
func (w *Want) matchesNodeAndAddr(b *broker) bool {
	return (w.Node == nil || *w.Node == b.node.Load()) && (w.Addr == "" || strings.EqualFold(w.Addr, b.addr))
}

// candidates returns the brokers that might suit the caller: those with the wanted node id or address, or else all
// brokers. It uses the indexes because each broker of a large cluster can have its own waiting caller. Scanning all
// brokers for each of those callers would hold the lock for long, and so delay lookups. The caller holds c.mu.
func (c *Cluster) candidates(want *Want) []*broker {
	if want.Node != nil && *want.Node != kafkawire.NoNode {
		return c.byNode[*want.Node]
	}
	if b := c.byAddr[strings.ToLower(want.Addr)]; b != nil {
		return []*broker{b}
	}
	return c.brokers
}

// indexNodes updates c.byNode after node ids have changed. The caller holds c.mu.
func (c *Cluster) indexNodes() {
	c.byNode = make(map[int32][]*broker, len(c.brokers))
	for _, b := range c.brokers {
		node := b.node.Load()
		c.byNode[node] = append(c.byNode[node], b)
	}
}

// accepts reports whether b has the node id, address and FindCoordinator version that w asks for. It skips the version
// check if b has no open connection, because b may have been upgraded since the pool last saw it.
func (w *Want) accepts(b *broker) bool {
	return w.matchesNodeAndAddr(b) && (b.open() == 0 || b.version() >= w.FindCoordinator)
}

// prefers reports whether b is a better choice than other, which has the same rank (see [Cluster.rank]). If only one of
// them is in w.Avoid, that one loses. Otherwise the result is lessBusy, which says whether b is the less busy of the two.
func (w *Want) prefers(b, other *broker, lessBusy bool) bool {
	// w.Avoid lists the brokers that the caller has already tried. Among the healthy brokers in Metadata, [Cluster.rank]
	// already puts the untried ones first. But the rank of an unhealthy broker doesn't depend on w.Avoid. This check makes a
	// retry prefer an untried broker even if all brokers are unhealthy.
	if tried := slices.Contains(w.Avoid, b.addr); tried != slices.Contains(w.Avoid, other.addr) {
		return !tried
	}
	return lessBusy
}

// String describes the wanted broker, for use in an error message.
func (w *Want) String() string {
	switch {
	case w.Node != nil && w.Addr != "":
		return fmt.Sprintf("broker %d at %s", *w.Node, w.Addr)
	case w.Node != nil:
		return fmt.Sprintf("broker %d", *w.Node)
	case w.Addr != "":
		return "broker " + w.Addr
	default:
		return "any broker"
	}
}
