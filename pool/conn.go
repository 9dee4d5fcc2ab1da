package pool

import (
	"sync/atomic"
	"time"

	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// conn is a connection and what the pool decides about it. Times are those of the cluster's clock.
type conn struct {
	*kafkaconn.Conn
	accepted       bool                    // the broker had accepted us when the connection became ready
	epoch          int64                   // of the broker when the dial began, see [Cluster.reset]
	opened         int64                   // when the dial began
	expires        int64                   // MaxLifetime ends
	respondedAt    int64                   // last; only the holder of the lease writes this
	idle           int64                   // since when it is idle
	closeOnRelease bool                    // see [Lease.Retire]
	awaited        bool                    // [Cluster.awaitResponse] closes it; only the holder of the lease writes this
	session        atomic.Pointer[session] // nil: not authenticated
	lent           atomic.Bool             // a caller holds a lease; false while the pool itself uses it
	authorizer     presence                // of the broker; belongs to the holder of the lease
	identified     bool                    // leadsTo is set; only the holder of the lease writes both, under the cluster's lock
	leadsTo        int32                   // the broker that responds, or NoNode if it cannot tell
}

// presence says whether a broker has something.
type presence uint8

const (
	unknown presence = iota
	present
	absent
)

// staleAfter is how long a connection must have been idle before the pool looks whether it is still open. Earlier,
// the look would cost more than it finds.
const staleAfter = 10 * time.Millisecond

// expired returns why the pool must close an idle connection, or keep.
func (c *conn) expired(now int64, cfg *Config) closeReason {
	idle := time.Duration(now - c.idle)
	switch {
	case now > c.expires:
		return closedLifetime
	case c.session.Load().over(now):
		return closedSession
	case idle > cfg.MaxIdleTime:
		return closedIdle
	case idle > staleAfter && c.Stale(idle):
		return closedStale
	default:
		return keep
	}
}
