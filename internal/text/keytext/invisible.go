package keytext

import (
	"strconv"
	"strings"
	"unicode"
)

// Invisible reports whether a reader cannot see the character, or could mistake it for a space.
func Invisible(r rune) bool {
	return !unicode.IsPrint(r) || r > unicode.MaxASCII && unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector)
}

// HasInvisible reports whether the text has an invisible character, or begins or ends with whitespace.
func HasInvisible(text string) bool {
	return strings.ContainsFunc(text, Invisible) || hasBlankEnd(text)
}

func hasBlankEnd(text string) bool { return strings.TrimSpace(text) != text }

// Quote is strconv.Quote with escapes for all invisible characters.
func Quote(text string) string {
	var quoted strings.Builder
	for _, r := range strconv.Quote(text) {
		if Invisible(r) {
			quoted.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			quoted.WriteRune(r)
		}
	}
	return quoted.String()
}
