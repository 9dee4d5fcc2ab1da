package clientfile

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/redact"
)

// This file keeps secrets out of messages and out of other settings. If a file loses a line end or
// a quote, one value runs on into the next setting.

// secretName matches the settings and options whose values nothing prints: secrets and PEM text.
var secretName = regexp.MustCompile(`(?i)(password|passphrase|secret|secretaccesskey|token|assertion|jaas\.config|keystore\.key|\.pem|\.certificates|\.chain)$`)

var (
	secretSetting = regexp.MustCompile(`(sasl|ssl|basic|bearer|oauth)\.[\w.]*(password|passphrase|secret|token|assertion|user\.info|jaas\.config|keystore\.key|key\.pem)[\s=:]`)
	secretOption  = regexp.MustCompile(`(password|clientSecret|SecretAccessKey|SessionToken)\s*=`)
)

// runsIntoSecret reports whether a value that is not a secret contains a setting that is one.
func runsIntoSecret(e entry) bool {
	beforeQuery, _, _ := strings.Cut(e.value, "?") // a URL may have such names in its query
	return (secretSetting.MatchString(e.value) || secretOption.MatchString(beforeQuery)) && !secretName.MatchString(e.key)
}

const runsOn = "the value runs into another setting that has a secret; check the line breaks, the quotes and the backslashes at the ends of lines"

var word = regexp.MustCompile(`^[\w-]{1,20}$`)

// shown returns a wrong value for a message, if it is one word or the name of a class.
func shown(value string) string {
	if (word.MatchString(value) || className.MatchString(value)) && !redact.IsRandom(value) {
		return value
	}
	return "in the file"
}

// quoted is like shown, but puts the value in quotes and is the subject of its sentence.
func quoted(value string) string {
	if shown(value) != value {
		return "the value"
	}
	return strconv.Quote(value)
}

// shownName returns a name that the user has chosen, if it has the form of one.
func shownName(name string) string {
	if redact.IsName(name) {
		return name
	}
	return redact.Mark
}

// shownVariable is like shownName, but takes one word with small letters for a password.
func shownVariable(name string) string {
	if name != strings.ToUpper(name) && !strings.ContainsAny(name, "_.") {
		return redact.Mark
	}
	return shownName(name)
}

var (
	plainName = regexp.MustCompile(`^[\w.-]{1,80}$`)
	// startOfSecret matches the name of a secret that has lost its separator, and so goes on with the secret.
	startOfSecret = regexp.MustCompile(`^(.*(?:password|passphrase|[sS]ecret(?:AccessKey)?|[tT]oken|assertion))([^.].*)?$`)
	knownOption   = regexp.MustCompile(`^(aws[A-Z]|oauth\.|ssl\.|sasl\.|client(Id|Secret)$|username$|password$|scope$|(try|use)FirstPass$|(store|clear)Pass$)`)
)

// nameWithoutSecret returns the name of an unused entry. A password with a blank and without quotes
// ends in something that looks like an option.
func nameWithoutSecret(e entry) string {
	name, isOption := strings.CutPrefix(e.key, optionPrefix)
	switch parts := startOfSecret.FindStringSubmatch(name); {
	case isOption && (!plainName.MatchString(name) || !knownOption.MatchString(name) && (e.bare || !redact.IsName(name))):
		return "an option of " + jaasConfig
	case parts != nil && parts[2] != "":
		return strings.TrimSuffix(e.key, parts[2]) + "…"
	case !plainName.MatchString(name) || redact.IsRandom(name):
		return "a setting"
	default:
		return e.key
	}
}
