package auth

import (
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"strings"

	"github.com/coordsvc/coordsvc/internal/files/textfile"
)

// tokens holds the bearer tokens from the token file, which has one token per line:
//
//	# who: token
//	ci:mF_9.B5f-4.1JqM8yT3kVw
//	dashboard:2YotnFZFEjr1zCsicMWpAA==
//
// Two lines may have the same name, so that both the old and the new token work while a token is being rotated. Empty
// lines and lines that begin with # are ignored.
//
// The struct holds only SHA-256 digests, to keep the tokens themselves out of memory dumps.
type tokens struct {
	digests [][sha256.Size]byte
	names   []string // the caller's name for each digest, such as token:ci
}

const (
	// minTokenLength is long enough that nobody can guess a random token: 16 characters of
	// base64 have 96 bits.
	minTokenLength = 16
	// maxTokenLength limits the work that an invalid token can cause. It is in bytes, and far more than a JWT needs.
	maxTokenLength = 16 << 10
	maxNameLength  = 128
)

var errNoToken = errors.New("it has no token; write one name:token per line")

// parseTokens parses a token file. An error in a line gives the line number, but never the text, which may be a token.
func parseTokens(content []byte) (*tokens, error) {
	text, err := textfile.Decode(content)
	if err != nil {
		return nil, err
	}

	set := &tokens{}
	lineOf := map[[sha256.Size]byte]int{}
	number := 0
	for line := range strings.Lines(text) {
		number++
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}

		name, token, found := strings.Cut(line, ":")
		name, token = strings.TrimSpace(name), strings.TrimSpace(token) // people write name: token, as in YAML
		if err := checkTokenLine(name, token, found); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}

		digest := sha256.Sum256([]byte(token))
		if first, again := lineOf[digest]; again {
			return nil, fmt.Errorf("line %d: the same token is already on line %d", number, first)
		}
		lineOf[digest] = number
		set.digests = append(set.digests, digest)
		set.names = append(set.names, "token:"+name)
	}

	if len(set.digests) == 0 {
		return nil, errNoToken
	}
	return set, nil
}

func checkTokenLine(name, token string, found bool) error {
	switch {
	case strings.Contains(name, "\x00"):
		return errors.New("it contains a NUL byte, as UTF-16 does; save the file as UTF-8")
	case !found:
		return errors.New("it has no colon; write name:token")
	case name == "" || len(name) > maxNameLength || strings.ContainsFunc(name, isInvalidInName):
		return fmt.Errorf("the name before the colon must be 1 to %d letters, digits, dots, dashes or underscores", maxNameLength)
	case len(token) < minTokenLength:
		return fmt.Errorf("the token has fewer than %d characters, so it can be guessed; make one with `openssl rand -hex 32`", minTokenLength)
	case len(token) > maxTokenLength:
		return fmt.Errorf("the token has more than %d characters", maxTokenLength)
	case !isBearerToken(token):
		return errors.New("the token contains a character that is not allowed in a bearer token (RFC 6750: letters, digits, - . _ ~ + / and = at the end)")
	}
	return nil
}

func isInvalidInName(r rune) bool {
	isLetter := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z'
	isDigit := r >= '0' && r <= '9'
	return !isLetter && !isDigit && r != '.' && r != '-' && r != '_'
}

// isBearerToken reports whether text has the syntax of a bearer token (b64token in RFC 6750, section 2.1).
func isBearerToken(text string) bool {
	text = strings.TrimRight(text, "=")
	return text != "" && !strings.ContainsFunc(text, func(r rune) bool {
		return isInvalidInName(r) && r != '~' && r != '+' && r != '/'
	})
}

// find returns the name of the token's owner. It compares all digests in constant time, so that an attacker learns
// nothing from the response time.
func (t *tokens) find(token string) (name string, ok bool) {
	given := sha256.Sum256([]byte(token))
	found := -1
	for i := range t.digests {
		found = subtle.ConstantTimeSelect(subtle.ConstantTimeCompare(given[:], t.digests[i][:]), i, found)
	}
	if found < 0 {
		return "", false
	}
	return t.names[found], true
}
