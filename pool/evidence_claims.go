package pool

import (
	"context"
	"slices"
	"time"

	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// A broker reports its offset before the login, but its cluster id only afterward. This file keeps what the first check has
// heard in between (see evidence_check.go), until a fact confirms it or rules it out. A timeout is no such fact.

// A claim is an offset that a dial has read from a broker whose cluster isn't known yet. [Cluster.mu] guards the fields
// below settled.
type claim struct {
	broker  *broker
	offset  int64
	madeAt  instant
	settled chan struct{} // closed once the claim is confirmed or ruled out

	against    string  // the address of a broker that stood far below the offset afterward, or ""
	endedAt    instant // when the dial ended or the claim was settled, or endOfTime; later calls ignore the claim
	timedOut   string  // how the latest dial ran out of time, or ""
	isRuledOut bool    // the address leads to another cluster, or coordsvc can't log in there
}

func (cl *claim) isSettled() bool {
	select {
	case <-cl.settled:
		return true
	default:
		return false
	}
}

// A Lag is evidence that a connected broker has outdated metadata: its offset didn't grow, and was far below the offset that
// another broker had reported before its login.
type Lag struct {
	// Behind and Ahead are the addresses of the two brokers.
	Behind, Ahead string
	// IsConfirmed is true if the pool now lends a connection that has the newer metadata.
	IsConfirmed bool
	// TimedOut says how the latest dial to the broker that is ahead ran out of time. It is empty if no dial did.
	TimedOut string
}

// SuspectsLag reports whether the first check has found a [Lag], and still waits for the login at the broker that is ahead.
// It takes no lock.
func (c *Cluster) SuspectsLag() bool { return c.suspectsLag.Load() }

// ConfirmLag returns the [Lag] that the first check has suspected at any moment since t, or nil. It waits until the pool is
// connected to a broker that is ahead, or until ctx ends. A broker that fails the login or belongs to another cluster
// doesn't count.
func (c *Cluster) ConfirmLag(ctx context.Context, t time.Time) *Lag {
	since := c.clock.at(t)
	for {
		lag, settled := c.lagSince(since)
		if lag == nil || lag.IsConfirmed || ctx.Err() != nil {
			return lag
		}
		select {
		case <-settled:
		case <-ctx.Done():
		case <-c.base.Done():
			return lag
		}
	}
}

// lagSince returns a lag, and the channel of its claim. It returns a confirmed lag only if no other is left.
func (c *Cluster) lagSince(since instant) (lag *Lag, settled <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, cl := range c.claims {
		if cl.against == "" || cl.isRuledOut || cl.endedAt < since {
			continue
		}
		lag = &Lag{Behind: cl.against, Ahead: cl.broker.addr, IsConfirmed: cl.isSettled(), TimedOut: cl.timedOut}
		if !lag.IsConfirmed {
			return lag, cl.settled
		}
	}
	return lag, nil
}

// addClaim records the offset that the running dial to b has read. It returns nil if that dial is over.
func (c *Cluster) addClaim(b *broker, offset int64) *claim {
	c.mu.Lock()
	defer c.mu.Unlock()
	if b.dialing == 0 || b.open() > 0 {
		return nil
	}
	cl := &claim{broker: b, offset: offset, madeAt: c.clock.now(), settled: make(chan struct{}), endedAt: endOfTime}
	c.claims = append(c.claims, cl)
	return cl
}

// holdAgainst makes a claim evidence against the broker at addr.
func (c *Cluster) holdAgainst(cl *claim, addr string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	cl.against = addr
	c.settleClaims()
}

// failClaim records a failed dial in b's claim. If the dial only ran out of time, the calls that have seen the claim keep
// waiting for the pool's next dials. The caller holds c.mu.
func (c *Cluster) failClaim(b *broker, err error) {
	for _, cl := range c.claims {
		if cl.broker != b || cl.isSettled() {
			continue
		}
		cl.endedAt = min(cl.endedAt, c.clock.now())
		if KindOf(err) == Timeout {
			cl.timedOut, _ = kafkaconn.Parts(err)
		} else if !isLocalFailure(err) {
			cl.isRuledOut = true
		}
	}
	c.settleClaims()
}

// settleClaims wakes the calls whose claims are now confirmed or ruled out. The caller holds c.mu.
func (c *Cluster) settleClaims() {
	for _, cl := range c.claims {
		if cl.isSettled() {
			continue
		}
		b := cl.broker
		cl.isRuledOut = cl.isRuledOut || b.removed

		isConnected := len(b.conns) > 0
		isReached := isConnected || c.frontier.highest+tolerance >= cl.offset
		awaitsClusterID := isConnected && b.isUnchecked() // without discovery, a dial doesn't read the id
		if cl.isRuledOut || isReached && !awaitsClusterID {
			cl.endedAt = min(cl.endedAt, c.clock.now())
			close(cl.settled)
		}
	}
	isSuspicion := func(cl *claim) bool { return cl.against != "" && cl.endedAt == endOfTime }
	c.suspectsLag.Store(slices.ContainsFunc(c.claims, isSuspicion))
}

// dropClaims rules out all claims, because the pool starts over and may find another cluster. The caller holds c.mu.
func (c *Cluster) dropClaims() {
	for _, cl := range c.claims {
		cl.isRuledOut = true
	}
	c.settleClaims()
	c.claims = nil
}
