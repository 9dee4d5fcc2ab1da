package pool

import (
	"errors"
	"net"
	"time"

	"github.com/coordsvc/coordsvc/internal/dns"
)

// A stall is a period in which a broker accepts connections, but answers no request on them. That is what stuck request
// handlers look like. The broker's network threads still answer the TLS handshake and the login, and with SASL also the
// first ApiVersions, so only a response on a ready connection ends a stall.
type stall struct {
	since       int64 // when the pool opened the first of the connections
	connections int
}

// minStalledConnections rules out a firewall that began to drop packets just after one connection was opened.
const minStalledConnections = 2

// noteStall updates the broker's stall after a dial or a request has failed. The argument opened is when the dial of
// that connection began. The caller holds c.mu.
func (c *Cluster) noteStall(b *broker, opened int64, err error) {
	served := b.activity.servedAt.Load()
	netErr, isNetErr := errors.AsType[net.Error](err)
	switch kind := KindOf(err); {
	case !c.Ready(), IsLoginOutage(err), dns.Failed(err): // the trouble is not with this broker
		b.stall = stall{}
	case kind == 0: // the caller gave up
	case kind == Unreachable && isNetErr && netErr.Timeout(): // a broker stops accepting once all its queues are full
	case kind != Timeout:
		b.stall = stall{}
	case opened <= served: // a firewall may have forgotten this old connection
	case b.stall.since <= served:
		b.stall = stall{since: opened, connections: 1}
	default:
		b.stall.connections++
	}
}

// stalledFor returns how long the broker's stall has lasted, or 0. The caller holds the cluster's lock.
func (b *broker) stalledFor(now int64) time.Duration {
	hasEnded := b.stall.since <= b.activity.servedAt.Load()
	if hasEnded || b.stall.connections < minStalledConnections {
		return 0
	}
	return time.Duration(now - b.stall.since)
}
