package kafkaconn

import (
	"context"
	"errors"
	"strings"
	"syscall"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// If Connect fails, the pool concludes that the broker is down. A single refused or lost connection doesn't prove that, so
// the Dialer retries (see takeRetry and mayRepeatCheck). The Dialer doesn't retry if its previous Connect also failed, and
// it never repeats a SASL login. A broker that really is down must be reported without delay. So there is no pause before
// a retry, and there is no retry after a timeout. These limits on retries don't apply to the fallbacks of a [negotiation],
// which may open a new connection even after a timeout.

// open dials and does the TLS handshake. If the connection is refused or closed, it tries once more if takeRetry allows
// that.
func (n *negotiation) open(ctx context.Context) (*Conn, error) {
	c, err := n.openOnce(ctx)
	wasRefusedOrClosed := KindOf(err) == Unreachable && (isRefusal(err) || isHangUp(err))
	if (wasRefusedOrClosed || errors.Is(err, errHandshakeClosed)) && n.takeRetry() {
		return n.openOnce(ctx)
	}
	return c, err
}

// isRefusal reports whether a TCP dial was refused. Through a SOCKS5 proxy, only the text of the error shows that.
func isRefusal(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || strings.Contains(err.Error(), "connection refused")
}

// takeRetry reports whether the negotiation may retry a refused or closed connection, and uses up its only retry. A retry
// is allowed only for the negotiation's first failure, and only if the Dialer's previous Connect did not fail. That way, a
// broker that stays down gets no more dials than the pool's backoff allows.
func (n *negotiation) takeRetry() bool {
	isFirstFailure := !n.retried && len(n.earlierErrs) == 0 && !n.d.failing.Load()
	n.retried = true
	return isFirstFailure
}

// mayRepeatCheck reports whether Connect should try once more, because the connection was lost during [Config.Check]. It
// returns false if the Dialer's previous call of Connect also failed. It also returns false if SASL is configured, because
// a second try would repeat the login.
func (d *Dialer) mayRepeatCheck(err error) bool {
	api, wasClosed := ClosedOn(err)
	wasLost := wasClosed && api == kafkawire.APIKeyMetadata || errors.Is(err, errMayRequireSASL)

	return wasLost && d.cfg.SASL == nil && !d.failing.Load()
}
