// Package redact removes secrets from values that shouldn't contain any. A secret can end up in the value of an ordinary
// setting if a line break or a quote is missing from a file, or if someone pastes a whole connection string.
package redact

import (
	"regexp"
	"strings"
)

// Mark is the text that is shown in place of a secret.
const Mark = "[redacted]"

// beforeSecret matches text after which a secret may follow.
var beforeSecret = regexp.MustCompile(strings.Join([]string{
	`(?i:(password|passwd|pwd|passphrase|secret|token|key|sig|signature|assertion|user\.info|jaas\.config|key\.pem)["']?\s*=)`,
	`(?i:(^|[\s.{,]|\\n)["']?(password|passphrase|client[-.]secret)["']?[\s:])`, // YAML, or properties without =
	`PRIVATE KEY-`,
	`://[^?#=]*[?#=]|^[^/]+/[^?#]*[?#]`, // a URL's query or fragment, even if the ? or the scheme is missing
	`^eyJ`,                              // a JWT
}, "|"))

// userOfURL matches the user name and password in a URL, even if they contain special characters that were not escaped.
var userOfURL = regexp.MustCompile(`(?s)://.*@`)

// Text returns a value without the parts that may be secrets.
func Text(value string) string {
	end := len(value)
	if at := beforeSecret.FindStringIndex(value); at != nil {
		end = at[1]
	}
	if user := userOfURL.FindStringIndex(value); user != nil && user[0] < end && end < user[1] {
		// In https://a:b?c@d, the secret could be the password b?c or the query c@d, so hide everything after the scheme.
		end = user[0] + len("://")
	}
	text := userOfURL.ReplaceAllLiteralString(value[:end], "://"+Mark+"@")
	if end < len(value) {
		text += Mark
	}
	return text
}

// Needed reports whether Text changes the value.
func Needed(value string) bool { return Text(value) != value }
