package pool

import (
	"context"
	"errors"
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

	against    *reading // a later reading that stood far below the offset, or nil
	endedAt    instant  // when the dial ended or the claim was settled, or endOfTime; later calls ignore the claim
	timedOut   string   // how the latest dial ran out of time, or ""
	isRuledOut bool     // the address leads to another cluster, or coordsvc can't log in there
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
	// IsConfirmed is true once the pool has had a connection with the newer metadata.
	IsConfirmed bool
	// TimedOut says how the latest dial to the broker that is ahead ran out of time. It is empty if no dial did.
	TimedOut string

	stoodAt int64 // the offset of the broker that is behind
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

// ConnectedLag returns a confirmed [Lag] between two open connections, or nil. It needs no claim, because the pool was
// already connected to the broker that is ahead. That broker may be too slow to get any lookups.
func (c *Cluster) ConnectedLag() *Lag {
	c.mu.Lock()
	defer c.mu.Unlock()
	lag := &Lag{IsConfirmed: true}
	for _, b := range c.brokers {
		for _, cn := range b.conns {
			if cn.progress.offset == c.frontier.highest {
				lag.Ahead = b.addr
			}
			hasStood := cn.doubtedFor() > 0 && !cn.progress.grows()
			if hasStood && cn.progress.isBelow(c.frontier.highest) && cn.progress.offset > lag.stoodAt {
				lag.Behind = b.addr
				lag.stoodAt = cn.progress.offset
			}
		}
	}
	if lag.Behind == "" || lag.Ahead == "" {
		return nil
	}
	return lag
}

// StillBehind returns the addresses at which the pool lends a connection that is as far behind as the broker of lag. They
// get lookups again if the connections that are ahead fail.
func (c *Cluster) StillBehind(lag *Lag) []string {
	isBehind := func(cn *conn) bool {
		standsThere := cn.progress.offset > 0 && cn.progress.offset <= lag.stoodAt+tolerance
		return standsThere && !cn.progress.grows() && !cn.isWithheld
	}
	return c.addrsWith(func(b *broker) bool { return slices.ContainsFunc(b.conns, isBehind) })
}

// lagSince returns a lag, and the channel of its claim. It returns a confirmed lag only if no other is left.
func (c *Cluster) lagSince(since instant) (lag *Lag, settled <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, cl := range c.claims {
		if cl.against == nil || cl.isRuledOut || cl.endedAt < since {
			continue
		}
		lag = &Lag{Behind: cl.against.addr, Ahead: cl.broker.addr, IsConfirmed: cl.isSettled(), TimedOut: cl.timedOut, stoodAt: cl.against.offset}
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

// holdAgainst makes a claim evidence against the broker of a later reading.
func (c *Cluster) holdAgainst(cl *claim, later *reading) {
	c.mu.Lock()
	defer c.mu.Unlock()
	cl.against = later
	c.settleClaims()
}

// failClaim records a failed dial in b's claim. If the dial only ran out of time, the calls that have seen the claim keep
// waiting for the pool's next dials. The caller holds c.mu.
func (c *Cluster) failClaim(b *broker, err error) {
	for _, cl := range c.claims {
		if cl.broker != b || cl.isSettled() {
			continue
		}
		isRefusal := KindOf(err) == SASLFailed || errors.Is(err, errOtherCluster)
		wasItsDial := cl.endedAt == endOfTime && b.dialing == 0 // another dial may fail before it gets as far as the login
		switch {
		case KindOf(err) == Timeout:
			cl.endedAt = min(cl.endedAt, c.clock.now())
			cl.timedOut, _ = kafkaconn.Parts(err)
		case isRefusal || wasItsDial:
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
		cl.isRuledOut = cl.isRuledOut || cl.broker.removed
		settles := cl.isRuledOut || c.confirms(cl)
		if settles || len(cl.broker.conns) > 0 {
			cl.endedAt = min(cl.endedAt, c.clock.now())
		}
		if settles {
			close(cl.settled)
		}
	}
	isSuspicion := func(cl *claim) bool { return cl.against != nil && cl.endedAt == endOfTime }
	c.suspectsLag.Store(slices.ContainsFunc(c.claims, isSuspicion))
}

// confirms reports whether a lookup can be repeated on a connection that has the newer metadata. The caller holds c.mu.
func (c *Cluster) confirms(cl *claim) bool {
	if len(cl.broker.conns) > 0 {
		return !cl.broker.isUnchecked() // without discovery, the cluster id comes only after the dial
	}
	isReached := c.frontier.highest+tolerance >= cl.offset
	anotherAdvances := cl.against != nil && c.frontier.floor > cl.against.offset+tolerance
	return isReached || anotherAdvances
}

// dropClaims rules out all claims, because the pool starts over and may find another cluster. The caller holds c.mu.
func (c *Cluster) dropClaims() {
	for _, cl := range c.claims {
		cl.isRuledOut = true
	}
	c.settleClaims()
	c.claims = nil
}
