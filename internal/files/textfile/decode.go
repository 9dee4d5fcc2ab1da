// Package textfile decodes text files as editors save them. A file may be in UTF-8, with or without a byte order mark, or
// in Windows' UTF-16. The final line break is optional.
package textfile

import (
	"fmt"
	"io"
	"strings"

	"golang.org/x/text/encoding"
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
	decoded, _, err := transform.Bytes(transform.Chain(decoder(), encoding.UTF8Validator), content)
	text := string(decoded)
	if err != nil {
		return "", &LineError{1 + strings.Count(text, "\n"), "contains a character that is not UTF-8; save the file as UTF-8"}
	}
	return strings.TrimRight(text, "\r\n"), nil
}

// NewReader returns a reader that converts r to UTF-8 according to its byte order mark, and drops that mark. Use it for
// text that is too long for Decode. Unlike Decode, it does not check the text, and keeps trailing line breaks.
func NewReader(r io.Reader) io.Reader { return transform.NewReader(r, decoder()) }

// decoder returns a transformer that decodes text according to its byte order mark, and leaves text without one
// unchanged.
func decoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// WithLF converts all line breaks in text to LF.
func WithLF(text string) string { return lineEnds.Replace(text) }
