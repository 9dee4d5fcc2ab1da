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
	} else if len(lines) > 1 || Words(lines[i]) != nil { // a label or a bullet without other lines is no list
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

// hasListSyntax reports whether [Words] would split the key, or remove more than the quotes and whitespace around it, which
// have warnings of their own.
func hasListSyntax(key string) bool {
	return strings.Join(Words(key), "") != Unquoted(strings.TrimSpace(key))
}

const (
	// delimiters are the characters that end a word: whitespace, commas and the like, and brackets.
	delimiters = `\s\pZ,;|，、；()\[\]{}`
	plainChar  = `[^` + delimiters + doubleQuotes + singleQuotes + `]`
	innerPair  = `[(\[{]` + plainChar + `*[)\]}]`
	// bracketPair matches brackets that are part of a word, as in orders[1], {tenant} or {{group}}.
	bracketPair = innerPair + `|[({](?:` + plainChar + `|` + innerPair + `)*[)}]`
	quotedText  = `[` + doubleQuotes + `][^` + doubleQuotes + `]*[` + doubleQuotes + `]|[` + singleQuotes + `][^` + singleQuotes + `]*[` + singleQuotes + `]`
)

var (
	// token matches a comment, a text in quotes, or a run of characters between delimiters.
	token = regexp.MustCompile(`#\s.*|(?:` + quotedText + `):?|(?:[^` + delimiters + `]|` + bracketPair + `)+`)
	// notAWord matches the tokens that only give a list its form: a comment, a label such as "groups:", or a bullet.
	notAWord = regexp.MustCompile(`^#\s|:$|^[-*•()\[\]{}]+$`)
	// listOfOne matches a token such as [orders].
	listOfOne = regexp.MustCompile(`^\[([^\]]*)\]$`)
)

// Words returns the names in a list, or in one line of a list, such as JSON, YAML or a Python tuple. A name is a text in
// quotes, or whatever stands between whitespace, separators and the list's brackets.
func Words(line string) (words []string) {
	for _, match := range token.FindAllString(line, -1) {
		word := Unquoted(listOfOne.ReplaceAllString(match, "$1"))
		if word != "" && !notAWord.MatchString(match) {
			words = append(words, word)
		}
	}
	return words
}

// Unquoted removes the quotes from both ends of a text.
func Unquoted(text string) string { return strings.Trim(text, doubleQuotes+singleQuotes) }
