package auth

import (
	"fmt"
	"strings"
)

// Caller is the owner of accepted credentials. It is the zero Caller if no credentials are
// required.
type Caller struct {
	// Names has the name from the token, then those from the certificate. Each begins with
	// its kind: token:, jwt: or cert:.
	Names []string
}

// String returns the first name, for logs.
func (c Caller) String() string {
	if len(c.Names) == 0 {
		return ""
	}
	return c.Names[0]
}

// Kind says what a refusal means for the caller.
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

// RefusalError is the error of a refused call. The caller reads its text, so it says what to
// do, but not which credentials are accepted.
type RefusalError struct {
	Kind Kind
	// Cause is one word for programs and metrics, one of the constants below.
	Cause   string
	Message string
	// Denied has the indexes of the keys that the policy does not allow.
	Denied []int
}

// The causes.
const (
	CauseNoCredentials      = "NO_CREDENTIALS"
	CauseMalformed          = "MALFORMED_CREDENTIALS"
	CauseUnknownToken       = "UNKNOWN_TOKEN"
	CauseExpiredToken       = "EXPIRED_TOKEN"
	CauseWrongToken         = "TOKEN_NOT_FOR_THIS_SERVICE"
	CauseIssuerUnreachable  = "ISSUER_UNREACHABLE"
	CauseCertificateRefused = "CERTIFICATE_NO_LONGER_ACCEPTED"
	CauseSubjectNotAllowed  = "SUBJECT_NOT_ALLOWED"
	CauseKeyNotAllowed      = "KEY_NOT_ALLOWED"
	CauseNoClusterAllowed   = "NO_CLUSTER_ALLOWED"
)

func (r *RefusalError) Error() string { return r.Message }

func refuse(kind Kind, cause, format string, args ...any) *RefusalError {
	return &RefusalError{Kind: kind, Cause: cause, Message: fmt.Sprintf(format, args...)}
}

// pattern is a name. A star at its end stands for any rest.
type pattern string

func (p pattern) matches(name string) bool {
	if prefix, open := strings.CutSuffix(string(p), "*"); open {
		return strings.HasPrefix(name, prefix)
	}
	return name == string(p)
}
