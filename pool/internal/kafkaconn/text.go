package kafkaconn

import (
	"strconv"
	"strings"
	"unicode"
)

// printableError replaces the text of an error, but keeps the error in the chain. Its main use is for library errors
// that repeat what the peer sent, which may be long, invalid UTF-8, or contain terminal escape sequences.
type printableError struct {
	error
	text string
}

func (e *printableError) Error() string { return e.text }

func (e *printableError) Unwrap() error { return e.error }

// asPrintable returns err with a text that is safe to print, even if it repeats what the peer sent.
func asPrintable(err error) error {
	const shown = 1000
	text := err.Error()
	if fit := printable(text, shown); fit != text {
		return &printableError{err, fit}
	}
	return err
}

// printable truncates a text after maxBytes, and escapes any characters that cannot be printed.
func printable(text string, maxBytes int) string {
	text = clip(text, maxBytes)
	if !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return text
	}
	quoted := strconv.Quote(text)
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

// Excerpt returns the first 300 bytes of a broker's text as valid UTF-8, with three dots if there is more.
func Excerpt(message string) string {
	const shown = 300
	return clip(message, shown)
}

func clip(message string, shown int) string {
	message = strings.ToValidUTF8(message, "?")
	if len(message) > shown {
		message = strings.ToValidUTF8(message[:shown], "") + "..."
	}
	return message
}

// redact replaces each occurrence of the secret in a broker's message. An empty secret changes nothing.
func redact(secret, message string) string {
	if secret == "" || message == "" {
		return message
	}
	return strings.ReplaceAll(message, secret, "[secret]")
}
