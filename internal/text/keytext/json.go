package keytext

import (
	"bytes"
	"fmt"
	"unicode"
	"unicode/utf16"
)

// EscapeJSON escapes the control, format and separator characters that JSON allows unescaped, because in a terminal they
// could move the cursor or reverse the text direction. They can occur only inside strings, so the JSON keeps its
// meaning.
func EscapeJSON(text []byte) []byte {
	hidden := func(r rune) bool { return r > '~' && unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp) }
	if !bytes.ContainsFunc(text, hidden) {
		return text
	}
	var escaped bytes.Buffer
	for _, r := range string(text) {
		if !hidden(r) {
			escaped.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&escaped, `\u%04x`, unit)
		}
	}
	return escaped.Bytes()
}
