package auth

import (
	"fmt"
	"strings"
)

// A Caller is a client whose credentials were accepted. If no credentials are required, every client is the zero Caller.
type Caller struct {
	// Names lists the name from the bearer token, if any, and then the names from the client certificate. Each name has
	// a prefix that shows where it came from: "token:", "jwt:" or "cert:".
	Names []string
}

// String returns the first name, for logs.
func (c Caller) String() string {
	if len(c.Names) == 0 {
		return ""
	}
	return c.Names[0]
}

// Kind classifies a RefusalError.
type Kind int

// The kinds of refusals.
const (
	// Unauthenticated means that the caller is unknown.
	Unauthenticated Kind = iota
	// Denied means that the caller is known, but may not make this call.
	Denied
	// Unavailable means that the credentials cannot be checked now. The caller may retry.
	Unavailable
)

// RefusalError is the error of a refused call. Its message goes to the caller, so it says what is wrong and, where
// possible, what to do, but doesn't reveal which credentials are accepted.
type RefusalError struct {
	Kind Kind
	// Cause identifies the refusal for programs and metrics. It is one of the Cause constants below.
	Cause   string
	Message string
	// Denied lists the indexes of the call's keys that the policy does not allow.
	Denied []int
	// Caller is the name from a valid JWT whose subject is not allowed, for the log.
	Caller string
}

// These are the values of RefusalError.Cause.
const (
	CauseNoCredentials          = "NO_CREDENTIALS"
	CauseMalformed              = "MALFORMED_CREDENTIALS"
	CauseUnknownToken           = "UNKNOWN_TOKEN"
	CauseExpiredToken           = "EXPIRED_TOKEN"
	CauseWrongToken             = "TOKEN_NOT_FOR_THIS_SERVICE"
	CauseIssuerUnreachable      = "ISSUER_UNREACHABLE"
	CauseCertificateRefused     = "CERTIFICATE_NO_LONGER_ACCEPTED"
	CauseSubjectNotAllowed      = "SUBJECT_NOT_ALLOWED"
	CauseTokenSubjectNotAllowed = "TOKEN_SUBJECT_NOT_ALLOWED"
	CauseKeyNotAllowed          = "KEY_NOT_ALLOWED"
	CauseNoClusterAllowed       = "NO_CLUSTER_ALLOWED"
)

func (r *RefusalError) Error() string { return r.Message }

func refuse(kind Kind, cause, format string, args ...any) *RefusalError {
	return &RefusalError{Kind: kind, Cause: cause, Message: fmt.Sprintf(format, args...)}
}

// A pattern is either an exact name, or a prefix followed by *, which matches every name with that prefix.
type pattern string

func (p pattern) matches(name string) bool {
	if prefix, open := strings.CutSuffix(string(p), "*"); open {
		return strings.HasPrefix(name, prefix)
	}
	return name == string(p)
}

// hasInnerStar reports whether the pattern has a * before its end, which matches only itself.
func (p pattern) hasInnerStar() bool {
	return strings.Contains(strings.TrimSuffix(string(p), "*"), "*")
}
