package keytext

import (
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
	} else if len(lines) > 1 || ReadLine(lines[i]).Names != nil { // a label or a bullet without other lines is no list
		list := slices.IndexFunc(kinds, func(odd oddity) bool { return odd.problem == ListProblem })
		kinds = slices.Insert(slices.Clone(kinds), list, oddity{hasListSyntax, ListProblem, ListAdvice})
	}

	for _, odd := range kinds {
		if odd.is(lines[i]) {
			return Warning{First: i, Count: 1, Problem: odd.problem, Advice: odd.advice}, true
		}
	}
	return Warning{}, false
}

// hasListSyntax reports whether [ReadLine] would split the key, or remove more than the quotes and whitespace around it, which
// have warnings of their own.
func hasListSyntax(key string) bool {
	return strings.Join(ReadLine(key).Names, "") != Unquoted(strings.TrimSpace(key))
}
