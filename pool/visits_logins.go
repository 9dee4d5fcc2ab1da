package pool

import (
	"context"
	"errors"
	"time"

	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// This file keeps visits from repeating a refused login, which could lock the account. It learns from the pool's own
// dials too, but doesn't restrict them: their backoff is in health.go.

// refusedFor is how long an address gets no visit with the credentials that it has refused.
const refusedFor = 2 * time.Hour

// logins is what the latest logins at an address have shown. [Cluster.mu] guards it.
type logins struct {
	haveWorked   bool
	wasClosed    bool  // the last connection closed during the login
	refusedUntil int64 // 0 unless a login was refused
	// refused is the refused password or token. It is empty if the mechanism has none, or if its issuer refused to provide
	// one, as a token endpoint may.
	refused string
}

// noteLogin records the outcome of a dial or a visit, and reports whether its login was refused. The caller holds c.mu.
func (c *Cluster) noteLogin(b *broker, dialer *kafkaconn.Dialer, err error) (wasRefused bool) {
	if c.cfg.SASL == nil {
		return false
	}
	if err == nil || errors.Is(err, errOtherCluster) {
		c.loginSucceeded(b)
		return false
	}

	l := &b.logins
	wasClosed := errors.Is(err, kafkaconn.ErrLoginClosed)
	mayBeRestart := wasClosed && l.haveWorked && !l.wasClosed
	l.wasClosed = wasClosed

	hasFailed := wasClosed || KindOf(err) == SASLFailed
	if !hasFailed || mayBeRestart || IsLoginOutage(err) {
		return false
	}

	l.refusedUntil = c.clock.now() + int64(refusedFor)
	l.refused = dialer.LastCredential()
	return true
}

// loginSucceeded allows visits to the other addresses again if this address, or the issuer of the credentials, has
// stopped refusing them. The caller holds c.mu.
func (c *Cluster) loginSucceeded(b *broker) {
	hadRefused := b.logins.refusedUntil != 0
	b.logins = logins{haveWorked: true}

	for _, other := range c.brokers {
		issuerHadRefused := other.logins.refused == "" && c.cfg.SASL.Credential != nil
		if hadRefused || issuerHadRefused {
			other.logins.refusedUntil = 0
		}
	}
}

// mayLogIn reports whether a visit may send the current credentials to the address.
func (c *Cluster) mayLogIn(ctx context.Context, b *broker) bool {
	c.mu.Lock()
	last := b.logins
	c.mu.Unlock()

	if c.clock.now() >= last.refusedUntil {
		return true
	}
	if last.refused == "" {
		return false
	}

	current, err := c.connections.Credential(ctx)
	if err != nil && !IsLoginOutage(err) { // stop asking the issuer, because it can lock an account too
		c.mu.Lock()
		b.logins.refused = ""
		c.mu.Unlock()
	}

	return err == nil && current != last.refused
}
