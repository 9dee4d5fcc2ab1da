package kafkaconn

import (
	"context"
	"errors"

	"github.com/coordsvc/coordsvc/internal/dns"
)

// A LoginOutageError says that the service that issues the credentials is unreachable or overloaded, or that the
// broker limits the rate of logins. Nobody has refused the credentials, so the login may succeed at any moment.
type LoginOutageError struct {
	// Service names the unavailable service as it would appear in a sentence, such as "the KDC".
	Service string
	Err     error
}

func (e *LoginOutageError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *LoginOutageError) Unwrap() error { return e.Err }

// ErrTooManyLogins means that an Amazon MSK broker has reached its limit on IAM logins per second.
var ErrTooManyLogins = errors.New(`the broker has reached its limit on IAM logins per second ("Too many connects")`)

// ErrLoginPaused means that SASL.Credential is holding back a refused password.
var ErrLoginPaused = errors.New("coordsvc doesn't repeat this login")

// stillPaused returns an error if the last login was paused, and still is. That saves the broker a useless connection.
func (d *Dialer) stillPaused(ctx context.Context) (err error) {
	if !d.isPaused.Load() || d.cfg.SASL.Credential == nil {
		return nil
	}
	defer Recover(d.addr, &err)

	if _, err := d.cfg.Credential(ctx); errors.Is(err, ErrLoginPaused) {
		return &Error{Kind: SASLFailed, Addr: d.addr, Op: "SASL", Err: err}
	}
	return nil
}

// IsLoginOutage reports whether err's chain has a [LoginOutageError].
func IsLoginOutage(err error) bool { return errors.As(err, new(*LoginOutageError)) }

// adviseOnLogin takes an error from getting the credentials, and adds a hint on how to fix it. A [LoginOutageError], a
// paused login and a DNS failure each have their own hint. Any other error gets the given advice.
func adviseOnLogin(err error, advice string) error {
	if outage, ok := errors.AsType[*LoginOutageError](err); ok {
		advice = "retry, and if the error persists, check that " + outage.Service + " is up and that coordsvc can reach it"
	}
	if errors.Is(err, ErrLoginPaused) {
		advice = "a new password, or a restart of coordsvc, ends the pause at once"
	}
	if dns.Failed(err) {
		advice = dns.Advice.Text
	}
	return Advise(credentialsError{asPrintable(err)}, advice)
}

// A credentialsError means that coordsvc could not get its credentials from SASL.Credential, SASL.Sign or SASL.Kerberos.
// The broker has not rejected anything.
type credentialsError struct{ error }

func (e credentialsError) Unwrap() error { return e.error }

// LacksCredentials reports whether a login failed because coordsvc got no password, token, ticket or signature for it.
func LacksCredentials(err error) bool { return errors.As(err, new(credentialsError)) }
