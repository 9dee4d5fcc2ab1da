package kafkaconn

import (
	"context"
	"errors"
	"strings"
	"syscall"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file retries a refused or lost connection, because one such failure doesn't prove that the broker is down. A real
// outage must still be reported quickly. So the Dialer retries at once, and doesn't retry after a timeout or if its
// previous Connect failed too. A retry never repeats a SASL login. A [negotiation] also reconnects to try older requests,
// but has its own rules for that.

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

// takeRetry reports whether to retry a refused or closed connection, and uses up the negotiation's only retry. Only a
// first failure is retried. There is no retry if the previous Connect failed, so that a broker that stays down is dialed
// only as often as the pool's backoff allows.
func (n *negotiation) takeRetry() bool {
	isFirstFailure := !n.retried && len(n.earlierErrs) == 0 && !n.d.failing.Load()
	n.retried = true
	return isFirstFailure
}

// mayRepeatCheck reports whether Connect should try once more after losing the connection during [Config.Check]. There is
// no second try if the previous Connect failed too, or with SASL, where it would repeat the login.
func (d *Dialer) mayRepeatCheck(err error) bool {
	api, wasClosed := ClosedOn(err)
	wasLost := wasClosed && api == kafkawire.APIKeyMetadata || errors.Is(err, errMayRequireSASL)

	return wasLost && d.cfg.SASL == nil && !d.failing.Load()
}
