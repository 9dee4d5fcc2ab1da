// Package textfile decodes text files as editors save them. A file may be in UTF-8, with or without a byte order mark, or
// in Windows' UTF-16. The final line break is optional.
package textfile

import (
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

// Decode returns the text of a file without its byte order mark and trailing line breaks. It refuses text that would be
// misread, with a [LineError] that never quotes the file.
func Decode(content []byte) (string, error) {
	decoded, _, err := transform.Bytes(decoder(), content)
	if err != nil {
		return "", err
	}
	text := string(decoded)
	if i := strings.IndexByte(text, 0); i >= 0 {
		return "", errorAfter(text[:i], "contains a NUL byte, as UTF-16 without a byte order mark does; save the file as UTF-8")
	}
	// RuneError matches both invalid UTF-8 and U+FFFD, which the decoder puts in place of invalid UTF-16. In a file that is
	// valid UTF-8, any U+FFFD is genuine.
	if i := strings.IndexRune(text, utf8.RuneError); i >= 0 && !utf8.Valid(content) {
		return "", errorAfter(text[:i], "contains a character that is not UTF-8; save the file as UTF-8")
	}
	return strings.TrimRight(text, "\r\n"), nil
}

// errorAfter returns an error about the line in which the readable text ends.
func errorAfter(readable, reason string) error {
	return &LineError{1 + strings.Count(readable, "\n"), reason}
}

// NewReader returns a reader that converts r to UTF-8 according to its byte order mark, and drops that mark. Use it for
// text that is too long for Decode. Unlike Decode, it does not check the text, and keeps trailing line breaks.
func NewReader(r io.Reader) io.Reader { return transform.NewReader(r, decoder()) }

// decoder returns a transformer that decodes text according to its byte order mark, and leaves text without one
// unchanged.
func decoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }
