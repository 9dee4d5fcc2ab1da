// Package shell writes commands that people copy into a terminal.
package shell

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// Quote quotes text as a single word for bash and zsh. The result contains only visible characters and spaces, so it is
// safe to print.
//
// The result works in every POSIX shell, unless the text has invisible characters, invalid UTF-8 or the replacement
// character U+FFFD. Quote escapes such text with the $'…' syntax, which some shells, such as dash, lack. In such a shell,
// the command gets a garbled argument. This is still safe: the shell neither splits the argument nor executes any part of
// it.
//
// Quote doesn't reject NUL bytes, although no command can receive one in an argument. Callers must check for them before
// printing a command, as [Line] does.
func Quote(text string) string {
	special := func(r rune) bool {
		return r >= utf8.RuneSelf || !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_./:=@%+,", r)
	}
	switch {
	case strings.ContainsFunc(text, func(r rune) bool { return r == utf8.RuneError || keytext.Invisible(r) }):
		return escape(text)
	case text != "" && text[0] != '=' && !strings.ContainsFunc(text, special): // zsh would expand =ls to the path of ls
		return text
	default:
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
}

// Line quotes the words and joins them into a command line. If a word has a zero byte, Line returns "".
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

// Flag returns the arguments for a coordsvc flag and its value. It joins them with "=" if the value begins with a dash,
// because the value would otherwise be parsed as another flag.
func Flag(name, value string) []string {
	if strings.HasPrefix(value, "-") {
		return []string{name + "=" + value}
	}
	return []string{name, value}
}

// escape returns word in $'…' form, with octal escapes.
func escape(word string) string {
	var text strings.Builder
	for _, b := range []byte(word) {
		// Write an apostrophe as an octal escape, not as \'. A shell without $'…', such as dash, would take \'
		// as the end of the quotes, and could run the rest of the word as a command. Escape "!" too, to prevent
		// history expansion in old shells.
		if b < ' ' || b > '~' || b == '\'' || b == '\\' || b == '!' {
			fmt.Fprintf(&text, `\%03o`, b)
		} else {
			text.WriteByte(b)
		}
	}
	return "$'" + text.String() + "'"
}
