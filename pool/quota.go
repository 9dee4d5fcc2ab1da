package pool

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/coordsvc/coordsvc/internal/text/suggest"
)

// quotaCountsFor is how long the pool keeps blaming timeouts on a client quota after the broker's throttling has ended.
const quotaCountsFor = 2 * time.Second

// A QuotaError is a timeout that a client quota has probably caused (KIP-219). A broker was throttling coordsvc at the
// time of the timeout, or shortly before. The [Error] that wraps a QuotaError has the kind [Timeout].
type QuotaError struct {
	addr, clientID string
	timeout        error
}

func (e *QuotaError) Error() string {
	return "the broker at " + e.addr + " is throttling coordsvc because of a client quota"
}

// Unwrap returns the original timeout error.
func (e *QuotaError) Unwrap() error { return e.timeout }

// Advice says what to do, in lower case and without a period.
func (e *QuotaError) Advice() string {
	return fmt.Sprintf("allow %s, or raise the quota for coordsvc's user or for client id %q if the broker has spare capacity", suggest.Timeout.Phrase, e.clientID)
}

// NameQuota points out a client quota as the likely cause of a timeout. If a broker that matches the [Want] has just
// throttled coordsvc, NameQuota wraps the timeout in a [QuotaError]. It returns other errors unchanged. The pool already
// does this for its own errors, so call NameQuota only for other timeouts, such as an expired context.
func (c *Cluster) NameQuota(err error, want Want) error {
	if !isPlainTimeout(err) {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range c.brokers {
		if want.matchesNodeAndAddr(b) && c.isThrottling(b) {
			return &Error{Kind: Timeout, Err: &QuotaError{addr: b.addr, clientID: c.cfg.ClientID, timeout: err}}
		}
	}
	return err
}

func (c *Cluster) isThrottling(b *broker) bool {
	until := b.activity.throttledUntil.Load()
	return until != 0 && c.clock.now() < until.Add(quotaCountsFor)
}

// isPlainTimeout reports whether err is a timeout that is not yet explained by an OverdueError or a QuotaError.
func isPlainTimeout(err error) bool {
	if KindOf(err) != Timeout && !errors.Is(err, context.DeadlineExceeded) {
		return false
	}
	return !errors.As(err, new(*OverdueError)) && !errors.As(err, new(*QuotaError))
}

// awaitThrottle waits until the connection's throttle time has ended, because the broker reads no request before that.
func (l *Lease) awaitThrottle(ctx context.Context) error {
	remaining := time.Until(l.conn.ThrottledUntil())
	if remaining <= 0 {
		return nil
	}
	select {
	case <-time.After(remaining):
		return nil
	case <-l.conn.Aborted():
		return l.conn.Break(Exhausted, "exchange", errPreempted)
	case <-ctx.Done():
		return canceledWait(ctx.Err())
	}
}
