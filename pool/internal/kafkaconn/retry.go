package kafkaconn

import (
	"context"
	"errors"
	"strings"
	"syscall"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file retries a refused or lost connection, because one such failure doesn't prove that the broker is down. A real
// outage must still be reported quickly, so the Dialer retries without a pause, and not after a timeout or if its previous
// Connect failed too. It never repeats a SASL login. The fallbacks of a [negotiation] are not bound by these limits.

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

// takeRetry uses up the negotiation's only retry of a refused or closed connection, and reports whether it is allowed.
// Only a first failure is retried, and not if the previous Connect failed too, so that a broker that stays down gets no
// more dials than the pool's backoff allows.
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
