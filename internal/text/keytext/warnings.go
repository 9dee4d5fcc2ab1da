// Package keytext checks and prints keys (group ids and transactional ids) and other text from callers. It finds keys
// that are probably a mistake and characters that a reader cannot see, and it shortens long text for messages.
package keytext

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// A Warning describes keys that are probably not what the user meant. Kafka returns a coordinator for any string, so a
// pasted table row or a key with a stray space gets a valid but useless result.
type Warning struct {
	// First is the index of the first key with this problem, and Count is the number of keys that have it.
	First, Count int
	// Problem says what is odd about the key, such as "has quotes". Advice says what to do about it.
	Problem, Advice string
}

// Text returns the complete message. The caller passes the first key that has the problem, which is the key
// at index w.First.
func (w Warning) Text(key string) string {
	const shownBytes = 60

	more := ""
	if w.Count > 1 {
		more = " (and " + english.Number(w.Count-1) + " more)"
	}

	return Quote(Shorten(key, shownBytes)) + " " + w.Problem + more + "; " + w.Advice
}

const (
	// ListProblem is the problem of a key that looks like several keys.
	ListProblem = "looks like a list"
	// ListAdvice is the advice for a key that looks like a list of keys, or like a comment or header in such a list.
	ListAdvice = "coordsvc treats it as one key. To look up several keys, pass them as separate arguments or on separate lines"
	asIs       = "coordsvc looks up the keys as they are; "
)

// An oddity is one sign that a key is a mistake, such as quotes around it. It holds the test and the warning's text.
type oddity struct {
	is              func(key string) bool
	problem, advice string
}

// oddities lists the most specific oddities first, because only the first match counts for each key.
var oddities = []oddity{
	{containsAny("\x00"), "contains a NUL byte, as UTF-16 text does", asIs + "save the list as UTF-8"},
	{containsAny("\r"), "has a carriage return", asIs + "end the lines with a line feed"},
	{isList, ListProblem, ListAdvice},
	{hasBlankEnd, "has leading or trailing whitespace", asIs + "remove the whitespace unless it is part of the key"},
	{HasInvisible, "has an invisible character", asIs + "remove the character unless it is part of the key"},
	{isQuoted, "has quotes", asIs + "remove the quotes unless they are part of the key"},
}

// listOddities holds the checks for likely mistakes in keys that were read one per line. Each key gets a warning only from
// the first check that matches. So isComment must come first: otherwise a comment line that contains commas or tabs would
// get a warning about those instead.
var listOddities = slices.Concat([]oddity{{isComment, "looks like a comment", ListAdvice}}, oddities)

// jsonOddities lists the signs of a mistake in keys that came from a JSON array. It adds a check for line breaks to the
// usual checks, because the array may have been built from the lines of a file.
var jsonOddities = slices.Insert(slices.Clone(oddities), 1,
	oddity{containsAny("\r\n"), "has a line end", asIs + "strip the line ends, and send each line as a separate string"})

// Warnings returns one warning for each kind of problem that it finds in the keys, with the most specific problem first.
// If a key has several problems, only the most specific one counts.
func Warnings(keys []string) []Warning { return warningsOf(keys, oddities) }

// JSONWarnings is like [Warnings], but for keys that came from a JSON array. It also checks for line breaks.
func JSONWarnings(keys []string) []Warning { return warningsOf(keys, jsonOddities) }

func warningsOf(keys []string, kinds []oddity) []Warning {
	warnings := make([]Warning, len(kinds))
	for i, key := range slices.Backward(keys) {
		for n, odd := range kinds {
			if odd.is(key) {
				warnings[n] = Warning{First: i, Count: warnings[n].Count + 1, Problem: odd.problem, Advice: odd.advice}
				break
			}
		}
	}
	return slices.DeleteFunc(warnings, func(w Warning) bool { return w.Count == 0 })
}

// ListWarnings is like Warnings, for keys that were read one per line. It also warns about lines that look like a
// comment. If there are several lines, it also warns if the first one looks like a table header.
func ListWarnings(lines []string) []Warning {
	warnings := warningsOf(lines, listOddities)
	if startsWithHeader(lines) {
		return slices.Insert(warnings, 0, Warning{Count: 1, Problem: header.problem, Advice: header.advice})
	}
	return warnings
}

// header is the oddity that only the first of several lines can have.
var header = oddity{isHeader, "looks like a header", ListAdvice}

func startsWithHeader(lines []string) bool {
	return len(lines) > 1 && isHeader(lines[0]) && !isRow(lines[0])
}

func containsAny(chars string) func(string) bool {
	return func(key string) bool { return strings.ContainsAny(key, chars) }
}

func isComment(line string) bool { return strings.HasPrefix(line, "#") }

// Chat programs and word processors replace straight quotes with curly ones.
const doubleQuotes, singleQuotes = `"“”„«»`, "'‘’‚`"

func isQuoted(key string) bool {
	key = strings.TrimSpace(key)
	return isEnclosedIn(doubleQuotes, key) || isEnclosedIn(singleQuotes, key)
}

// isEnclosedIn reports whether the key begins and ends with one of the quotes, and has none of them in between.
func isEnclosedIn(quotes, key string) bool {
	first, firstSize := utf8.DecodeRuneInString(key)
	last, lastSize := utf8.DecodeLastRuneInString(key[firstSize:])
	if !strings.ContainsRune(quotes, first) || !strings.ContainsRune(quotes, last) {
		return false
	}
	return !strings.ContainsAny(key[firstSize:len(key)-lastSize], quotes)
}

func isList(key string) bool { return isRow(key) || isPrintedList(key) }

// printedList matches what programs print for a list, if that has no comma. Brackets must enclose the whole key, and braces
// need quotes inside, because orders[1], [eu]orders[1] and {tenant} are ordinary keys.
var printedList = regexp.MustCompile(`^(` + strings.Join([]string{
	`\[([^\[\]]|\[[^\[\]]*\])*\]`,                     // most languages: ['a'], [a b], [a[1]], [object Set]
	`\{['"].*['"]\}`,                                  // Python's set
	`(dict_keys|dict_values|frozenset)\(.*\)`,         // Python's other collections
	`Set\(\d+\) \{.*\}`,                               // JavaScript
	`\[\]string\{.*\}|map\[.*:.*\]`,                   // Go
	`System\.(Object\[\]|String\[\]|Collections\..*)`, // PowerShell prints only the type
}, "|") + `)$`)

// isPrintedList reports whether a key looks like a list that a script or a template has turned into text.
func isPrintedList(key string) bool {
	mayMatch := strings.ContainsAny(key, "[{(") || strings.HasPrefix(key, "System.") // spares most lookups the regexp
	return mayMatch && printedList.MatchString(key)
}

// isRow reports whether a key looks like a list or a table row: it has separators such as tabs or commas, or runs of
// spaces as in the output of kafka-consumer-groups.sh --describe.
func isRow(key string) bool {
	return strings.ContainsAny(key, "\t,;|") && strings.TrimSpace(key) != "" || strings.Contains(strings.TrimSpace(key), "  ")
}

// headers lists common titles for a column of keys. One spelling of each is enough, because isHeader ignores letter case,
// spaces, dashes and underscores.
var headers = []string{"group", "groups", "group-id", "consumer-group", "transactional-id", "key", "keys"}

// isHeader reports whether key, a line of input, is a known column title (see the variable headers). In an upper-case line
// such as "GROUP TOPIC PARTITION", it is enough that the first word is a title.
func isHeader(key string) bool {
	isTitle := func(text string) bool { return slices.Contains(headers, spelling.Choose(text, headers)) }
	first, _, _ := strings.Cut(key, " ")

	return isTitle(key) || key == strings.ToUpper(key) && isTitle(first)
}
