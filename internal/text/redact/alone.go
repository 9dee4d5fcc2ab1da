package redact

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// This file detects a secret that the user gave by mistake in place of a name, a path or another value. Such a secret has
// no "password=" in front of it, so it can be recognized only by what it looks like.

const word = `((\p{Lu}+|\p{Lu}?\p{Ll}+(\p{Lu}{1,3}\p{Ll}+)*\p{Lu}*)\d{0,4}|\d{1,4})`

// words matches a name that is shaped like words, such as "myKeyStore" or "prod-2.pem", rather than like a random secret.
// It is compiled at its first use, because its Unicode classes are large and most commands never need it.
var words = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^` + word + `([ ._-]+` + word + `)*$`)
})

// IsName reports whether text looks like a name, such as dial-timeout, clientId or KAFKA_1_USER. A single word that
// contains digits doesn't count, because it looks more like a password.
func IsName(text string) bool {
	const longest = 80
	if len(text) > longest || !words().MatchString(text) || IsRandom(text) {
		return false
	}
	return strings.ContainsAny(text, " ._-") || !strings.ContainsFunc(text, unicode.IsDigit)
}

var (
	hostName     = regexp.MustCompile(`^(\w+://)?[a-z0-9-]+(\.[a-z0-9-]+)+(:\w{0,6})?$`)
	longRun      = regexp.MustCompile(`[\w+/-]{24,}|[A-Za-z0-9]{8,}`)                         // base64, or a long word
	rareSequence = regexp.MustCompile(`[0-9][A-Za-z]|[a-z][A-Z]{2}|[a-z][A-Z][a-z]?[A-Z0-9]`) // sequences that are rare in real words
)

// IsRandom reports whether a part of the text looks like a generated password or token.
func IsRandom(text string) bool {
	for field := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || unicode.IsSpace(r) }) {
		if !hostName.MatchString(field) && slices.ContainsFunc(longRun.FindAllString(field, -1), func(run string) bool {
			return len(rareSequence.FindAllString(run, 2)) == 2
		}) {
			return true
		}
	}
	return false
}

var (
	fileWithType = regexp.MustCompile(`(?i)^[^=]*\.(pem|crt|cer|cert|der|key|crl|jks|p12|pfx|(key|trust)store|properties|conf|config|cfg|ini|env|ya?ml|json|jwt|txt)["']?$`)
	startOfPath  = regexp.MustCompile(`^(\.{0,2}/|~/|\$\{?[A-Z_]+\}?/|[A-Za-z]:[/\\])`)
	lowerCase    = regexp.MustCompile(`^[a-z0-9._-]*$`)
)

// Path returns a file path in a form that is safe to show, because users sometimes give a secret where a path is
// expected. A path that exists is returned unchanged. Otherwise, Path replaces the part that doesn't exist with Mark.
//
// However, a value that clearly names a file, such as ca.pem, /etc/kafka/token or ~/.kafka/token, is shown even if the file
// doesn't exist. [Text] still removes any secrets that it recognizes.
func Path(path string) string {
	if path == "" || exists(path) {
		return path
	}
	if isUnexpandedPath(path) || fileWithType.MatchString(path) {
		return Text(path)
	}
	known := startOfPath.FindString(path)
	for i := len(known); i < len(path); i++ {
		if os.IsPathSeparator(path[i]) {
			if !exists(path[:i]) {
				break
			}
			known = path[:i+1]
		}
	}
	if known != "" && hasOnlyNames(path[len(known):]) {
		return Text(path)
	}
	return known + Mark
}

// isUnexpandedPath reports whether text is a path with a ~ or a variable, rather than a password that has such a character.
func isUnexpandedPath(text string) bool {
	rest := spelling.WithoutUnexpanded(text)
	start, _, _ := strings.Cut(rest, "/")
	isMixedUp := len(rareSequence.FindAllString(text, 2)) == 2
	mayBeSecret := isMixedUp || strings.ContainsFunc(start, unicode.IsDigit)
	return spelling.IsUnexpanded(text) && hasOnlyNames(rest) && !mayBeSecret
}

// hasOnlyNames reports whether every element of a path looks like the name of a file, which may be a hidden one.
func hasOnlyNames(path string) bool {
	elements := strings.Split(strings.ReplaceAll(path, `\`, "/"), "/")
	return !slices.ContainsFunc(elements, func(name string) bool {
		return !lowerCase.MatchString(name) && !IsName(strings.TrimPrefix(name, "."))
	})
}

// PathAdvice is the text to append to an error about a path that Path has redacted.
const PathAdvice = "; the value is not shown, because it may be a secret: give the path of a file, not its content"

// Join puts dir in front of name. Unlike filepath.Join, it keeps "..", which leads somewhere else after a symbolic link.
//
// If there is no such file, two kinds of names stay as they were written. One looks like a secret, which [Path] could
// mistake for an ordinary path with a directory in front. The other has a ~ or a variable, so it isn't meant to be relative.
func Join(dir, name string) string {
	path := strings.TrimSuffix(dir, "/") + "/" + strings.TrimPrefix(name, "./")
	if exists(path) || exists(name) { // the name alone would lead to a file in the wrong directory
		return path
	}
	if Path(name) != name || spelling.IsUnexpanded(name) {
		return name
	}
	return path
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
