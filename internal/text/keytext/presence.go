package keytext

import (
	"slices"
	"strings"
	"unicode"
)

// Presence says whether Kafka has a key.
type Presence int

// A key is NotChecked if Kafka did not report whether it exists, for example because its coordinator is down.
const (
	NotChecked Presence = iota
	Exists
	Missing
)

// WarningAt returns the warning for lines[i], if there is one. It is like [ListWarnings], but also uses what Kafka has
// reported about the key. A key that exists is no list, whatever it looks like. A key with single spaces, such as
// "my group", counts as a list only if it is missing.
func WarningAt(lines []string, i int, presence Presence) (warning Warning, ok bool) {
	kinds := listOddities
	if i == 0 && startsWithHeader(lines) {
		kinds = slices.Concat([]oddity{header}, kinds)
	}

	switch presence {
	case Exists:
		kinds = slices.DeleteFunc(slices.Clone(kinds), func(odd oddity) bool { return odd.advice == ListAdvice })
	case Missing:
		list := slices.IndexFunc(kinds, func(odd oddity) bool { return odd.problem == ListProblem })
		kinds = slices.Insert(slices.Clone(kinds), list, oddity{hasSeveralWords, ListProblem, ListAdvice})
	case NotChecked:
	}

	for _, odd := range kinds {
		if odd.is(lines[i]) {
			return Warning{First: i, Count: 1, Problem: odd.problem, Advice: odd.advice}, true
		}
	}
	return Warning{}, false
}

// hasSeveralWords leaves out a key in quotes, because the quotes are the more likely mistake.
func hasSeveralWords(key string) bool { return len(Words(key)) > 1 && !isQuoted(key) }

// Words splits a key that looks like a list at whitespace, commas and similar separators. It removes the quotes around
// each word, and the brackets around a printed list.
func Words(key string) []string {
	if strings.HasPrefix(key, "[") && isPrintedList(key) {
		key = key[1 : len(key)-1]
	}

	isSeparator := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(",;|，、；", r) }
	var words []string
	for word := range strings.FieldsFuncSeq(key, isSeparator) {
		if word = strings.Trim(word, doubleQuotes+singleQuotes); word != "" {
			words = append(words, word)
		}
	}
	return words
}
