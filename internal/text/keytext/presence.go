package keytext

import (
	"regexp"
	"slices"
	"strings"
)

// WarningAt returns the warning for lines[i], if there is one. It is like [ListWarnings], but also uses whether Kafka has
// confirmed that the key exists. Such a key is no list, whatever it looks like. Any other key counts as a list even if
// only single spaces separate its words.
func WarningAt(lines []string, i int, exists bool) (warning Warning, ok bool) {
	kinds := listOddities
	if i == 0 && startsWithHeader(lines) {
		kinds = slices.Concat([]oddity{header}, kinds)
	}

	if exists {
		kinds = slices.DeleteFunc(slices.Clone(kinds), func(odd oddity) bool { return odd.advice == ListAdvice })
	} else {
		list := slices.IndexFunc(kinds, func(odd oddity) bool { return odd.problem == ListProblem })
		kinds = slices.Insert(slices.Clone(kinds), list, oddity{hasSeveralWords, ListProblem, ListAdvice})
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

// word matches a word in a list: text in a pair of quotes, or else a run of characters other than separators.
var word = regexp.MustCompile(strings.NewReplacer("DOUBLE", doubleQuotes, "SINGLE", singleQuotes).Replace(
	`[DOUBLE][^DOUBLE]*[DOUBLE]|[SINGLE][^SINGLE]*[SINGLE]|[^\s\pZ,;|，、；]+`))

// Words splits a key that looks like a list at whitespace, commas and similar separators, unless they are in quotes. It
// removes the quotes around each word, and the brackets around a printed list.
func Words(key string) (words []string) {
	if strings.HasPrefix(key, "[") && isPrintedList(key) {
		key = key[1 : len(key)-1]
	}

	for _, match := range word.FindAllString(key, -1) {
		if text := Unquoted(match); text != "" {
			words = append(words, text)
		}
	}
	return words
}

// Unquoted removes the quotes from both ends of a text.
func Unquoted(text string) string { return strings.Trim(text, doubleQuotes+singleQuotes) }
