package pool

import (
	"context"
	"errors"
	"time"

	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// This file keeps visits from repeating a refused login, which could lock the account. It learns from the pool's own
// dials too, but doesn't restrict them: their backoff is in health.go.

// After an address has refused the credentials, it gets no visit with them for one of these pauses. An address that has
// worked before starts with the short ones, because Kafka may just not have the new password yet. A usual policy locks an
// account after five failures without a break of 30 minutes, and two instances must stay below that.
const (
	firstLoginPause  = 2 * time.Minute
	secondLoginPause = 32 * time.Minute
	longLoginPause   = 2 * time.Hour
)

// logins is what the latest logins at an address have shown. [Cluster.mu] guards it.
type logins struct {
	haveWorked   bool
	wasClosed    bool          // the last connection closed during the login
	refusedUntil int64         // 0 unless a login was refused
	pause        time.Duration // the length of the last pause; 0 after a successful login
	refused      string        // the refused password or token; empty if there was none
	byIssuer     bool          // the refusal came from the token endpoint, the KDC or AWS, and not from the broker
}

// beginPause stops the visits to the address after a refusal.
func (l *logins) beginPause(now int64) {
	switch {
	case l.byIssuer, !l.haveWorked:
		l.pause = longLoginPause
	case now < l.refusedUntil: // the pool's own dials follow each other within seconds, so they don't lengthen the pause
	case l.pause == 0:
		l.pause = firstLoginPause
	case l.pause == firstLoginPause:
		l.pause = secondLoginPause
	default:
		l.pause = longLoginPause
	}

	l.refusedUntil = now + int64(l.pause)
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

	l.refused = dialer.LastCredential()
	l.byIssuer = kafkaconn.LacksCredentials(err)
	l.beginPause(c.clock.now())
	return true
}

// loginSucceeded allows visits to the other addresses again if this address, or the issuer of the credentials, has
// stopped refusing them. The caller holds c.mu.
func (c *Cluster) loginSucceeded(b *broker) {
	hadRefused := b.logins.refusedUntil != 0
	b.logins = logins{haveWorked: true}

	for _, other := range c.brokers {
		if hadRefused || other.logins.byIssuer {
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
	issuerRefuses := err != nil && !IsLoginOutage(err) && !IsOutOfFiles(err)
	if issuerRefuses { // stop asking the issuer, because it can lock an account too
		c.mu.Lock()
		b.logins.refused = ""
		b.logins.byIssuer = true
		b.logins.beginPause(c.clock.now())
		c.mu.Unlock()
	}

	return err == nil && current != last.refused
}
