package keytext

import "unicode/utf8"

// Shorten returns at most maxBytes of s, plus an ellipsis if s is longer. It never cuts a
// character in two.
func Shorten(s string, maxBytes int) string {
	if len(s) <= maxBytes {
		return s
	}
	for maxBytes > 0 && !utf8.RuneStart(s[maxBytes]) {
		maxBytes--
	}
	return s[:maxBytes] + "…"
}
