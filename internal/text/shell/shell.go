// Package shell writes commands that people copy into a terminal.
package shell

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// Quote returns text as one word of bash and zsh. The word has only visible characters and blanks, so
// print it as it is.
//
// If the text has invisible characters, the word has escapes in $'…'. A shell without this form, such as
// dash, still reads one word and runs nothing in it, but keeps the dollar sign and the escapes. All other
// words mean the same in every POSIX shell.
//
// No program can get an argument with a zero byte. Print no command for such a text, as Line does.
func Quote(text string) string {
	special := func(r rune) bool {
		return r >= utf8.RuneSelf || !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_./:=@%+,", r)
	}
	switch {
	case strings.ContainsFunc(text, func(r rune) bool { return r == utf8.RuneError || keytext.Invisible(r) }):
		return escape(text)
	case text != "" && text[0] != '=' && !strings.ContainsFunc(text, special): // zsh expands =name
		return text
	default:
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
}

// Line returns the words as a command. If a word has a zero byte, Line returns "".
func Line(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		if strings.ContainsRune(word, 0) {
			return ""
		}
		quoted[i] = Quote(word)
	}
	return strings.Join(quoted, " ")
}

// Flag returns the words for a flag of coordsvc and its value. As a word of its own, a value that begins
// with a dash would be another flag.
func Flag(name, value string) []string {
	if strings.HasPrefix(value, "-") {
		return []string{name + "=" + value}
	}
	return []string{name, value}
}

// escape writes a quote as a number, too. Then a shell without $'…' still reads one word. The same goes
// for the exclamation mark, which old shells expand here.
func escape(word string) string {
	var text strings.Builder
	for _, b := range []byte(word) {
		if b < ' ' || b > '~' || b == '\'' || b == '\\' || b == '!' {
			fmt.Fprintf(&text, `\%03o`, b)
		} else {
			text.WriteByte(b)
		}
	}
	return "$'" + text.String() + "'"
}
