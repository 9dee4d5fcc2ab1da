package kafkaconn

import (
	"context"
	"errors"
	"strings"
	"syscall"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// The pool takes a failed dial as a sign that a broker is down, so a single refused or lost connection must not fail
// the dial. The Dialer therefore retries once, but only before the SASL login, which is never repeated. It retries
// without a pause and never after a timeout, so that a broker that really is down is reported without delay.

// open dials and does the TLS handshake. It tries once more if the connection is refused or closed, and the retry is
// still available.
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

// takeRetry uses up the negotiation's only retry, and reports whether it was available. There is no retry if an earlier
// connection of this negotiation or the previous Connect has failed, so that a broker that stays down gets no more
// dials than the pool's backoff allows.
func (n *negotiation) takeRetry() bool {
	isFirstFailure := !n.retried && len(n.earlierErrs) == 0 && !n.d.failing.Load()
	n.retried = true
	return isFirstFailure
}

// mayRepeatCheck reports whether to connect again, because the connection was lost during [Config.Check].
func (d *Dialer) mayRepeatCheck(err error) bool {
	api, wasClosed := ClosedOn(err)
	wasLost := wasClosed && api == kafkawire.APIKeyMetadata || errors.Is(err, errMayRequireSASL)

	return wasLost && d.cfg.SASL == nil && !d.failing.Load()
}
