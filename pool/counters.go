package pool

import (
	"sync/atomic"

	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// closeReason says why the pool closed a connection.
type closeReason uint8

const (
	keep closeReason = iota
	closedBroken
	closedReset
	closedByBroker
	closedIdle
	closedLifetime
	closedSession
	closedRemoved
	closedClosed
	closeReasons
)

var closeReasonNames = [closeReasons]string{
	closedBroken:   "broken",   // an exchange failed or was canceled, or the connection went silent (see alive.go)
	closedReset:    "reset",    // another connection or its SASL session was lost, or the address may lead to another broker now
	closedByBroker: "stale",    // the broker closed it while it was idle
	closedIdle:     "idle",     // it was idle for MaxIdleTime
	closedLifetime: "lifetime", // it reached its maximum age, which is at most MaxLifetime
	closedSession:  "session",  // the re-authentication failed or came too late, or [Lease.Retire] was called
	closedRemoved:  "removed",  // the broker left the cluster, or the pool started over from the bootstrap addresses
	closedClosed:   "closed",   // the pool was closed
}

// counters holds the totals that [Cluster.Stats] reports.
type counters struct {
	acquired  atomic.Int64
	waited    atomic.Int64
	exhausted atomic.Int64
	throttled atomic.Int64
	dials     [kafkaconn.Kinds]atomic.Int64 // indexed by ErrorKind; index 0 counts successes
	closed    [closeReasons]atomic.Int64
	requests  requestCounts

	renewals, failedRenewals atomic.Int64 // SASL re-authentications
}

// dial counts a finished dial under the [ErrorKind] of its error. An error without an ErrorKind means that the pool
// canceled the dial, and is counted as Closed.
func (n *counters) dial(err error) {
	kind := KindOf(err)
	if err != nil && kind == 0 {
		kind = Closed
	}
	n.dials[kind].Add(1)
}
