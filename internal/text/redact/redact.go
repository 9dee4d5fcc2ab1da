// Package redact removes secrets from text that should have none. A secret gets into another
// setting if a file loses a line end or a quote, or if someone pastes a whole connection string.
package redact

import (
	"regexp"
	"strings"
)

// Mark replaces a secret.
const Mark = "[redacted]"

// beforeSecret matches text after which a secret may follow.
var beforeSecret = regexp.MustCompile(strings.Join([]string{
	`(?i:(password|passwd|pwd|passphrase|secret|token|key|sig|signature|assertion|user\.info|jaas\.config|key\.pem)["']?\s*=)`,
	`(?i:(^|[\s.{,]|\\n)["']?(password|passphrase|client[-.]secret)["']?[\s:])`, // YAML, or properties without =
	`PRIVATE KEY-`,
	`://[^?#=]*[?#=]|^[^/]+/[^?#]*[?#]`, // the query or fragment of a URL, also without its ? or its scheme
	`^eyJ`,                              // a JWT
}, "|"))

// userOfURL matches the user and the password of a URL, also if they have characters that need an escape.
var userOfURL = regexp.MustCompile(`(?s)://.*@`)

// Text returns a value without the parts that may be secrets.
func Text(value string) string {
	end := len(value)
	if at := beforeSecret.FindStringIndex(value); at != nil {
		end = at[1]
	}
	if user := userOfURL.FindStringIndex(value); user != nil && user[0] < end && end < user[1] {
		end = user[0] + len("://") // the @ may be in the query, or the ? in the password
	}
	text := userOfURL.ReplaceAllLiteralString(value[:end], "://"+Mark+"@")
	if end < len(value) {
		text += Mark
	}
	return text
}

// Needed reports whether Text changes the value.
func Needed(value string) bool { return Text(value) != value }
