package kafkaconn

import (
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

// IsLoginOutage reports whether err's chain has a [LoginOutageError].
func IsLoginOutage(err error) bool { return errors.As(err, new(*LoginOutageError)) }

// adviseOnLogin takes an error from getting the credentials, and adds a hint on how to fix it. A [LoginOutageError] and a
// DNS failure each have their own hint. Any other error gets the given advice.
func adviseOnLogin(err error, advice string) error {
	if outage, ok := errors.AsType[*LoginOutageError](err); ok {
		advice = "retry, and if the error persists, check that " + outage.Service + " is up and that coordsvc can reach it"
	}
	if dns.Failed(err) {
		advice = dns.Advice
	}
	return Advise(credentialsError{asPrintable(err)}, advice)
}

// A credentialsError means that coordsvc could not get its credentials from SASL.Credential, SASL.Sign or SASL.Kerberos.
// The broker has not rejected anything.
type credentialsError struct{ error }

func (e credentialsError) Unwrap() error { return e.error }

// LacksCredentials reports whether a login failed because coordsvc got no password, token, ticket or signature for it.
func LacksCredentials(err error) bool { return errors.As(err, new(credentialsError)) }
