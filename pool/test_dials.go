package pool

import (
	"context"
	"errors"
	"time"

	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// A test connection only finds out where an address leads now, and no caller waits for it. Repeating a refused login for
// that could lock the account, so this file pauses an address's test connections after any refusal there. Ordinary dials
// have a separate backoff, in health.go.

var errNoLogin = errors.New("the address has refused these credentials before")

// openTest opens a test connection to b, and reads its broker list. It fails if the address leads to another cluster, and
// with errNoLogin during the pause after a refused login. The caller closes the connection, or adds it to the pool.
func (c *Cluster) openTest(ctx context.Context, b *broker) (cn *conn, err error) {
	defer kafkaconn.Recover(b.addr, &err)
	if !c.mayLogIn(ctx, b) {
		return nil, errNoLogin
	}
	return c.connect(ctx, b, c.sight)
}

// If a bootstrap address refuses a login, the pool waits a while before its next check of that address with the same
// credentials, because repeated failures can lock the account. The pause grows if the login keeps being refused.
//
// The pauses are chosen for a typical lockout policy. Such a policy locks an account after five failed logins, and resets
// the count after 30 minutes without a failure.
const (
	// firstLoginPause is the wait after the broker first refuses a login at an address where logins used to work. It is
	// short, because the refusal may end soon: a newly rotated password may just not have reached Kafka yet.
	firstLoginPause = 2 * time.Minute
	// secondLoginPause is the wait if the login is refused again after the first pause has ended. A typical lockout policy
	// forgets failed logins after 30 minutes, so this pause is a little longer. Otherwise, several coordsvc instances that
	// share an account could together lock it.
	secondLoginPause = 32 * time.Minute
	// longLoginPause is the longest wait between a refused login and the next check of that bootstrap address. The pool
	// waits this long in three cases (see [logins.beginPause]):
	//   - The login is still refused after the two shorter pauses.
	//   - No login at this address has ever worked.
	//   - The refusal came from a token endpoint, a KDC or AWS.
	longLoginPause = 2 * time.Hour
)

// logins records the results of the latest logins at an address. [Cluster.mu] guards it.
type logins struct {
	haveWorked        bool          // a login at this address has succeeded before
	wasClosed         bool          // the last connection closed during the login
	refusedUntil      instant       // when the pause after a refused login ends; 0 if there is no pause
	pause             time.Duration // the length of the last pause; 0 after a successful login
	refusedCredential string        // the refused password or token, if any; cleared if the issuer won't give a new one
	refusedByIssuer   bool          // the refusal came from the token endpoint, the KDC or AWS, and not from the broker
}

// beginPause starts a pause after a refused login. See [Cluster.mayLogIn] for its effect.
func (l *logins) beginPause(now instant) {
	switch {
	// Use the longest pause right away if a token endpoint, a KDC or AWS refused the credentials, or if no login at this
	// address has ever worked.
	case l.refusedByIssuer, !l.haveWorked:
		l.pause = longLoginPause
	case now < l.refusedUntil: // keep the current length, because regular dials retry within seconds and must not raise it
	case l.pause == 0:
		l.pause = firstLoginPause
	case l.pause == firstLoginPause:
		l.pause = secondLoginPause
	default:
		l.pause = longLoginPause
	}

	l.refusedUntil = now.Add(l.pause)
}

// noteLogin records the result of the SASL login on a new connection to b. A failure that may be temporary, such as an
// outage of the token endpoint, is not a refusal. The caller holds c.mu.
func (c *Cluster) noteLogin(b *broker, err error) {
	if c.cfg.SASL == nil {
		return
	}
	if err == nil || errors.Is(err, errOtherCluster) {
		c.loginSucceeded(b)
		return
	}

	l := &b.logins
	wasClosed := errors.Is(err, kafkaconn.ErrLoginClosed)
	mayBeRestart := wasClosed && l.haveWorked && !l.wasClosed
	l.wasClosed = wasClosed

	hasFailed := wasClosed || KindOf(err) == SASLFailed
	if !hasFailed || mayBeRestart || IsLoginOutage(err) {
		return
	}

	l.refusedCredential = b.dialer.LastCredential()
	l.refusedByIssuer = kafkaconn.LacksCredentials(err)
	l.beginPause(c.clock.now())
}

// loginSucceeded records a successful login at b. The pool can then resume the periodic checks that it had paused after a
// refused login (see [logins.beginPause]). The caller holds c.mu.
func (c *Cluster) loginSucceeded(b *broker) {
	hadRefused := b.logins.refusedUntil != 0
	b.logins = logins{haveWorked: true}

	for _, other := range c.brokers {
		// After an address refuses a login, the pool pauses its periodic checks of that address. The login at b has just
		// succeeded, so end such a pause at another address in two cases:
		//   - b had refused our login too, so its success shows that the credentials work again.
		//   - The credentials' issuer (a token endpoint, a KDC or AWS) caused the pause. All addresses share that issuer, and
		//     it has just worked for b.
		if hadRefused || other.logins.refusedByIssuer {
			other.logins.refusedUntil = longAgo
		}
	}
}

// mayLogIn reports whether [Cluster.openTest] may try a SASL login at b. During the pause after a refused login, it may
// only if the password or token has changed.
func (c *Cluster) mayLogIn(ctx context.Context, b *broker) bool {
	c.mu.Lock()
	last := b.logins
	c.mu.Unlock()

	if c.clock.now() >= last.refusedUntil {
		return true
	}
	if last.refusedCredential == "" {
		return false
	}

	ctx, cancel := dns.WithTimeout(ctx, connectSteps*c.cfg.DialTimeout)
	defer cancel()
	current, err := c.connections.Credential(ctx)
	issuerRefuses := err != nil && !IsLoginOutage(err) && !IsOutOfFiles(err)
	if issuerRefuses { // stop asking the issuer, because it can lock an account too
		c.mu.Lock()
		b.logins.refusedCredential = ""
		b.logins.refusedByIssuer = true
		b.logins.beginPause(c.clock.now())
		c.mu.Unlock()
	}

	return err == nil && current != last.refusedCredential
}
