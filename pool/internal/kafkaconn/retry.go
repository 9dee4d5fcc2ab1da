package kafkaconn

import (
	"context"
	"errors"
	"strings"
	"syscall"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A failed dial counts as evidence that a broker is down, so one refused or lost connection must not fail it. The retry
// comes before the SASL login, which is never repeated. It has no pause and never follows a timeout, because that would
// delay the report of a broker that really is down.

// open returns a connection on which the first request can be sent.
func (n *negotiation) open(ctx context.Context) (*Conn, error) {
	c, err := n.openOnce(ctx)
	wasTurnedAway := KindOf(err) == Unreachable && (isRefusal(err) || isHangUp(err))
	if (wasTurnedAway || errors.Is(err, errHandshakeClosed)) && n.takeRetry() {
		return n.openOnce(ctx)
	}
	return c, err
}

// isRefusal reports whether a TCP dial was refused. Through a SOCKS5 proxy, only the text of the error shows that.
func isRefusal(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || strings.Contains(err.Error(), "connection refused")
}

// takeRetry uses up the negotiation's only retry, and reports whether it was available. There is none after an earlier
// failure, so that a broker that stays down gets no more dials than the pool's backoff allows.
func (n *negotiation) takeRetry() bool {
	isFirstFailure := !n.retried && len(n.met) == 0 && !n.d.failing.Load()
	n.retried = true
	return isFirstFailure
}

// mayRepeatCheck reports whether to connect again, because the connection was lost during [Config.Check].
func (d *Dialer) mayRepeatCheck(err error) bool {
	api, wasClosed := ClosedOn(err)
	wasLost := wasClosed && api == kafkawire.APIKeyMetadata || errors.Is(err, errMayRequireSASL)

	return wasLost && d.cfg.SASL == nil && !d.failing.Load()
}
