package clientfile

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/redact"
)

// This file keeps a secret from leaking into an error message or into the value of another setting. That can happen if a
// line break or a quote is missing in a client file. One value then swallows the next entry, which may hold a secret.

// secretName matches the names of configs and options whose values are meant to hold a secret or PEM text.
var secretName = regexp.MustCompile(`(?i)(password|passphrase|secret|secretaccesskey|token|assertion|jaas\.config|keystore\.key|\.pem|\.certificates|\.chain)$`)

var (
	secretSetting = regexp.MustCompile(`(sasl|ssl|basic|bearer|oauth)\.[\w.]*(password|passphrase|secret|token|assertion|user\.info|jaas\.config|keystore\.key|key\.pem)[\s=:]`)
	secretOption  = regexp.MustCompile(`(password|clientSecret|SecretAccessKey|SessionToken)\s*=`)
)

// runsIntoSecret reports whether a secret seems to have ended up in the value of an ordinary entry, as when the value
// contains "password=". That happens if a line break or a quote is missing.
func runsIntoSecret(e entry) bool {
	beforeQuery, _, _ := strings.Cut(e.value, "?") // a URL may have such names in its query
	return (secretSetting.MatchString(e.value) || secretOption.MatchString(beforeQuery)) && !secretName.MatchString(e.key)
}

const runsIntoSecretReason = "the value runs into another setting that has a secret; check the line breaks, the quotes and the backslashes at the ends of lines"

var word = regexp.MustCompile(`^[\w-]{1,20}$`)

// valueOrStandIn returns a value for use in an error message, or the words "in the file" if the value may be a secret.
// Suppose that a user pastes a password where a Java class belongs. "the class %s is not supported" then becomes "the
// class in the file is not supported". Only single words and class names are shown, and only if they don't look like
// generated passwords.
func valueOrStandIn(value string) string {
	if (word.MatchString(value) || className.MatchString(value)) && !redact.IsRandom(value) {
		return value
	}
	return "in the file"
}

// quoted returns a rejected value in quotes, to begin a message such as `"X" is not supported`. If the value may be a
// secret, it returns the words "the value" instead.
func quoted(value string) string {
	if valueOrStandIn(value) != value {
		return "the value"
	}
	return strconv.Quote(value)
}

// shownName returns name for use in a message, or redact.Mark if it doesn't look like a name and so may be a secret.
func shownName(name string) string {
	if redact.IsName(name) {
		return name
	}
	return redact.Mark
}

// shownVariable returns an environment variable's name for use in a message, but hides possible secrets. It applies the
// checks of [shownName], and one more. If a name has lower-case letters but no underscore or dot, it is probably a
// password. An example is "hunter2".
func shownVariable(name string) string {
	if name != strings.ToUpper(name) && !strings.ContainsAny(name, "_.") {
		return redact.Mark
	}
	return shownName(name)
}

var (
	plainName = regexp.MustCompile(`^[\w.-]{1,80}$`)
	// startOfSecret finds a secret that became part of a config name because the user forgot the "=". It
	// treats the text after a keyword such as "password" or "token" as the secret. So it splits
	// "ssl.key.passwordhunter2" into "ssl.key.password" and "hunter2". Text that begins with a dot is not a
	// secret, so "oauth.token.endpoint.uri" stays whole.
	startOfSecret = regexp.MustCompile(`^(.*(?:password|passphrase|[sS]ecret(?:AccessKey)?|[tT]oken|assertion))([^.].*)?$`)
	knownOption   = regexp.MustCompile(`^(aws[A-Z]|oauth\.|ssl\.|sasl\.|client(Id|Secret)$|username$|password$|scope$|(try|use)FirstPass$|(store|clear)Pass$)`)
)

// nameWithoutSecret returns the name to show in a warning about an unused entry. It hides any part that may
// be a secret. A name can hold one by accident: if an unquoted password contains a space, its second half
// can be parsed as an option's name.
func nameWithoutSecret(e entry) string {
	name, isOption := strings.CutPrefix(e.key, optionPrefix)
	switch parts := startOfSecret.FindStringSubmatch(name); {
	case isOption && (!plainName.MatchString(name) || !knownOption.MatchString(name) && (e.unquoted || !redact.IsName(name))):
		return "an option of " + jaasConfig
	case parts != nil && parts[2] != "":
		return strings.TrimSuffix(e.key, parts[2]) + "…"
	case !plainName.MatchString(name) || redact.IsRandom(name):
		return "a setting"
	default:
		return e.key
	}
}
