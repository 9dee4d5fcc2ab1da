// Package shell writes commands that people copy into a terminal.
package shell

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Quote returns text as one word of a POSIX shell.
func Quote(text string) string {
	special := func(r rune) bool {
		return r >= utf8.RuneSelf || !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_./:=@%+,", r)
	}
	if text != "" && text[0] != '=' && !strings.ContainsFunc(text, special) { // zsh expands =name
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Line returns a command that looks like what it does. It writes characters that are not printable
// as escapes in $'…', which bash and zsh read. If a word has a zero byte, Line returns "",
// because no program can get this argument.
func Line(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		switch {
		case strings.ContainsRune(word, 0):
			return ""
		case strings.TrimLeftFunc(word, unicode.IsPrint) == "":
			quoted[i] = Quote(word)
		default:
			quoted[i] = escape(word)
		}
	}
	return strings.Join(quoted, " ")
}

// escape writes a quote as a number, too. Then a shell without $'…' still reads one word.
func escape(word string) string {
	var text strings.Builder
	for _, b := range []byte(word) {
		if b < ' ' || b > '~' || b == '\'' || b == '\\' {
			fmt.Fprintf(&text, `\%03o`, b)
		} else {
			text.WriteByte(b)
		}
	}
	return "$'" + text.String() + "'"
}
