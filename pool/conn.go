package pool

import (
	"sync/atomic"
	"time"

	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// A conn is a connection together with the pool's bookkeeping for it.
type conn struct {
	*kafkaconn.Conn
	evidence
	accepted        bool                    // the dial showed that the broker will serve us, see [kafkaconn.Conn.Accepted]
	epoch           int64                   // broker.epoch when the dial began; if the two differ, the connection isn't reused
	opened          instant                 // when the dial began
	expires         instant                 // when the connection reaches its maximum age
	respondedAt     instant                 // when the last response came; only the lease's holder writes this
	idleSince       instant                 // when the connection last became idle
	isOutdated      atomic.Bool             // the result of [Lease.IsOutdated]
	checkDue        instant                 // when to check whether the idle connection has expired; guarded by Cluster.mu
	isSetAside      bool                    // no longer counts toward the limits, see [Cluster.setAside]; guarded by Cluster.mu
	closeOnRelease  bool                    // set by [Lease.Retire]
	awaitsResponse  bool                    // leave the socket open for [Cluster.awaitResponse]; only the lease's holder sets this
	session         atomic.Pointer[session] // the SASL session; nil if the connection has not authenticated
	lent            atomic.Bool             // a caller holds the connection; false while the pool itself uses it
	authorizer      presence                // whether the broker has an authorizer; only the lease's holder uses this
	identifiedUntil instant                 // until when leadsTo is valid; only the lease's holder writes either field, under Cluster.mu
	leadsTo         int32                   // the id of the broker at the other end; NoNode if we couldn't find out
}

// presence records whether a broker has a feature, or that we don't know yet.
type presence uint8

const (
	unknown presence = iota
	present
	absent
)

// checkSocketAfter is how long a connection must have been idle before the pool checks whether the broker has closed it.
// A connection that was used more recently is almost certainly still open.
const checkSocketAfter = 10 * time.Millisecond

// expired returns the reason why the pool must close an idle connection. If the connection is still usable, the result is
// the constant keep.
func (c *conn) expired(now instant, cfg *Config) closeReason {
	idle := now.Sub(c.idleSince)
	switch {
	case now > c.expires:
		return closedLifetime
	case c.session.Load().over(now):
		return closedSession
	case idle > cfg.MaxIdleTime:
		return closedIdle
	case idle > checkSocketAfter && c.ClosedByBroker(idle):
		return closedByBroker
	default:
		return keep
	}
}
