package pool

import (
	"errors"
	"net"
	"time"

	"github.com/coordsvc/coordsvc/internal/dns"
)

// A stall is a period in which a broker accepts connections, but answers no request on them. That happens when the
// broker's request handler threads are stuck. The broker's network threads still handle TLS, the SASL login, and the
// ApiVersions request that precedes the login. So only a response on a fully established connection shows that the broker
// works again.
type stall struct {
	since       instant // when the pool opened the first connection that got no response
	connections int     // how many connections have timed out since then
}

// minStalledConnections is how many new connections must open and then time out before the pool reports a [stall]. It is
// two, so that the pool doesn't blame a healthy broker when a firewall starts dropping packets. Such a firewall can make
// one connection time out just after it has opened, but then lets no second one open.
const minStalledConnections = 2

// noteStall updates b.stall after a dial or a request has failed. openedAt is when the pool began to dial the connection
// that failed. The caller holds c.mu.
func (c *Cluster) noteStall(b *broker, openedAt instant, err error) {
	served := b.activity.servedAt.Load()
	netErr, isNetErr := errors.AsType[net.Error](err)
	switch kind := KindOf(err); {
	case !c.Ready(), IsLoginOutage(err), dns.Failed(err): // the trouble is not with this broker
		b.stall = stall{}
	case kind == 0: // no change: the caller gave up
	case kind == Unreachable && isNetErr && netErr.Timeout(): // no change: a stall can also make connects time out
	case kind != Timeout:
		b.stall = stall{}
	case openedAt <= served: // no change: a firewall may have dropped this old connection
	case b.stall.since <= served:
		b.stall = stall{since: openedAt, connections: 1}
	default:
		b.stall.connections++
	}
}

// stalledFor returns how long the broker has been accepting connections without answering requests on them. It returns 0
// if the broker is not in such a [stall]. The caller holds the cluster's lock.
func (b *broker) stalledFor(now instant) time.Duration {
	hasEnded := b.stall.since <= b.activity.servedAt.Load()
	if hasEnded || b.stall.connections < minStalledConnections {
		return 0
	}
	return now.Sub(b.stall.since)
}
