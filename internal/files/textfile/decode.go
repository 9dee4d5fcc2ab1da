// Package textfile decodes text files as editors save them. A file may be in UTF-8, with or without a byte order mark, or
// in Windows' UTF-16. The final line break is optional.
package textfile

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// A LineError is about one line of a file.
type LineError struct {
	Line   int
	Reason string
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d %s", e.Line, e.Reason) }

// Decode returns the text of a file without its byte order mark and trailing line breaks.
// An error gives the cause and never quotes the file.
func Decode(content []byte) (string, error) {
	decoded, _, err := transform.Bytes(decoder(), content)
	if err != nil {
		return "", err
	}
	text := string(decoded)
	if zeros := strings.Count(text, "\x00"); 3*zeros > len(text) { // most text is at least half zero bytes in UTF-16 and UTF-32
		return "", errors.New("it looks like UTF-16 without a byte order mark, or UTF-32; save it as UTF-8")
	}
	// Find the first badly encoded character. Decoding left invalid UTF-8 bytes unchanged, and turned invalid UTF-16 into
	// U+FFFD. IndexRune with RuneError matches both. If the file is valid UTF-8, any U+FFFD is genuine, so accept the file.
	if i := strings.IndexRune(text, utf8.RuneError); i >= 0 && !utf8.Valid(content) {
		return "", &LineError{1 + strings.Count(text[:i], "\n"), "contains a character that is not UTF-8; save the file as UTF-8"}
	}
	return strings.TrimRight(text, "\r\n"), nil
}

// NewReader returns a reader that converts r to UTF-8 according to its byte order mark, and drops that mark. Use it for
// text that is too long for Decode. Unlike Decode, it does not check the text, and keeps trailing line breaks.
func NewReader(r io.Reader) io.Reader { return transform.NewReader(r, decoder()) }

// decoder returns a transformer that decodes text according to its byte order mark, and leaves text without one
// unchanged.
func decoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }
