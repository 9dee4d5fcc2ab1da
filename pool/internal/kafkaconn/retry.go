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

// takeRetry reports whether to dial again after a connection was refused or closed. It returns true at most once, for the
// negotiation's first failure. It returns false if the previous Connect failed too, so that a broker that stays down is
// dialed only as often as the pool's backoff allows.
func (n *negotiation) takeRetry() bool {
	isFirstFailure := !n.retried && len(n.earlierErrs) == 0 && !n.d.failing.Load()
	n.retried = true
	return isFirstFailure
}

// mayRepeatCheck reports whether err is a connection loss during [Config.Check] that Connect should retry once. It returns
// false with SASL, to avoid a second login. It also returns false if the previous call to Connect failed.
func (d *Dialer) mayRepeatCheck(err error) bool {
	api, wasClosed := ClosedOn(err)
	wasLost := wasClosed && api == kafkawire.APIKeyMetadata || errors.Is(err, errMayRequireSASL)

	return wasLost && d.cfg.SASL == nil && !d.failing.Load()
}
