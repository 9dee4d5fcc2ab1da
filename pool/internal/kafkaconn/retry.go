package kafkaconn

import (
	"context"
	"errors"
	"strings"
	"syscall"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// One refused or lost connection doesn't prove that a broker is down, so the code in this file immediately dials once
// more. To report a real outage quickly, the Dialer doesn't retry after a timeout, or when the previous Connect has also
// failed. A retry never repeats a SASL login. The fallbacks for old Kafka versions are a separate mechanism (see
// [negotiation]).

// open dials and does the TLS handshake. If the connection is refused or closed, open may try a second time (see
// [negotiation.takeRetry]).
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

// takeRetry reports whether to dial again after a connection was refused or closed. Only the first failure in a
// negotiation can be retried, so all later calls return false.
func (n *negotiation) takeRetry() bool {
	// Don't retry if the Dialer's previous Connect has also failed (d.failing). A broker that stays down should be dialed
	// only as often as the pool's backoff allows.
	isFirstFailure := !n.retried && len(n.earlierErrs) == 0 && !n.d.failing.Load()
	n.retried = true
	return isFirstFailure
}

// mayRepeatCheck reports whether Connect should dial once more because the connection was lost during its [Check].
func (d *Dialer) mayRepeatCheck(err error) bool {
	api, wasClosed := ClosedOn(err)
	wasLost := wasClosed && api == kafkawire.APIKeyMetadata || errors.Is(err, errMayRequireSASL)

	// If SASL is configured, don't retry, because that would repeat the login. Don't retry a broker that was already failing
	// either, so that a real outage is reported quickly.
	return wasLost && d.cfg.SASL == nil && !d.failing.Load()
}
