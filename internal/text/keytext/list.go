package keytext

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// A ListLine is one line of a pasted list.
type ListLine struct {
	Names []string
	// Unsplit is the name that the line has if its separators are part of that name, as in "- eu,us". Only Kafka can tell
	// which reading is right. Unsplit is empty if the line has at most one name, or if quotes show where its names end.
	Unsplit string
}

// ReadList finds the names in the lines of a pasted list. A JSON array of strings is decoded, and counts as one line.
//
// Other text is split at separators, such as commas, and each name loses its bullet, its label, its list's brackets and
// its quotes. Spaces separate names only in a line that has no other separator, no bullet and no quotes.
func ReadList(lines []string) []ListLine {
	if names, ok := jsonArray(strings.Join(lines, "\n")); ok {
		return []ListLine{{Names: names}}
	}

	list := make([]ListLine, len(lines))
	for i, line := range lines {
		list[i] = ReadLine(line)
	}
	return list
}

// ReadLine is like [ReadList] for a single line.
func ReadLine(line string) ListLine {
	if names, ok := jsonArray(line); ok {
		return ListLine{Names: names}
	}
	return readPlainLine(line)
}

// jsonArray decodes the text if it is a JSON array of strings, with no other name before or after it.
func jsonArray(text string) (names []string, ok bool) {
	start, end := strings.Index(text, "["), strings.LastIndex(text, "]")
	if start < 0 || end < start {
		return nil, false
	}
	var items []string
	if err := json.Unmarshal([]byte(text[start:end+1]), &items); err != nil {
		return nil, false
	}

	// The plain rule must find just this array, and not a comment around it or a name beside it.
	var found []string
	for line := range strings.SplitSeq(text[:start]+`["x"]`+text[end+1:], "\n") {
		found = append(found, readPlainLine(line).Names...)
	}
	if !slices.Equal(found, []string{"x"}) {
		return nil, false
	}

	for _, item := range items {
		names = appendName(names, item)
	}
	return names, names != nil
}

const (
	separators       = ",;\t|，、；"
	opening, closing = "([{", ")]}"

	space    = `[\s\pZ]`
	quotes   = doubleQuotes + singleQuotes
	brackets = `()\[\]{}`
	symbol   = `[^\pL\pN\s\pZ#_` + brackets + separators + quotes + `]`
	// listStart matches what may precede the first quoted name of a list, as in `groups: ` or `groups = [`.
	listStart = `[^#` + separators + quotes + `]*(?:[(\[{]|:` + space + `)` + space + `*`
	inQuotes  = `[` + doubleQuotes + `]([^` + doubleQuotes + `]*)[` + doubleQuotes + `]|[` + singleQuotes + `]([^` + singleQuotes + `]*)[` + singleQuotes + `]`
	// afterQuote matches what may follow the quote that closes a name.
	afterQuote = space + `|[` + separators + `)\]}:.]|$`
)

var (
	// lineBullet matches any symbol, such as ● or ✅, or a number such as "1.", before the first name of a line.
	lineBullet = regexp.MustCompile(`^` + space + `*(?:` + symbol + `+` + space + `|\d+[.)](?:` + space + `|$))`)
	// bullet matches the common bullets, which may also stand alone or before a later name, and YAML's --- line.
	bullet = regexp.MustCompile(`^(?:[-–—*+•●]+(?:` + space + `+|$))+`)
	// label matches "groups:" and "groups =", or any text that ends by opening a list.
	label = regexp.MustCompile(`^.*(?::|` + space + `=)(?:` + space + `|$)|^.*[(\[{]$`)
	// attachedLabel matches a text and a bracket that encloses the rest of the line, as in groups=[a, b] or Set(a b).
	// Only separators and a comment may follow the bracket.
	attachedLabel = regexp.MustCompile(`^([^#` + brackets + separators + quotes + `]*[^\s\pZ#` + brackets + `])` +
		`[(\[{]((?:[^` + brackets + `]|[(\[{][^` + brackets + `]*[)\]}])*)[)\]}]?([\s\pZ` + separators + `]*(?:#` + space + `.*)?)$`)
	// A name without quotes ends at a separator. In a line that has none and no bullet, it ends at the next quoted name.
	separator     = regexp.MustCompile(`[` + separators + `]`)
	nextQuotation = regexp.MustCompile(space + `(?:` + inQuotes + `)`)
	comment       = regexp.MustCompile(`(?:^|` + space + `+)#(?:` + space + `|$)`)
	// quotation matches a text in quotes. It also consumes a quote after a letter, so that an apostrophe opens no quotation.
	quotation = regexp.MustCompile(`[\pL\pM\pN_][` + quotes + `]|(?:` + inQuotes + `)(` + afterQuote + `)`)
	// quotedName matches a name in quotes at the start of a text. Its last group is what follows, which is a colon after a label.
	quotedName = regexp.MustCompile(`^(?:` + listStart + `)?(?:` + inQuotes + `)(` + afterQuote + `)`)
	// wholeList matches a list that has no separator. Braces and parentheses must hold several words, or none, because {tenant}
	// is an ordinary name.
	wholeList = regexp.MustCompile(`^\[((?:[^\[\]]|\[[^\[\]]*\])*)\]$|^[({]([^(){}]*` + space + `.*)?[)}]$`)
)

func readPlainLine(line string) ListLine {
	hasBullet := lineBullet.MatchString(line)
	if hasBullet {
		line = line[len(lineBullet.FindString(line)):]
	} else {
		line = withoutAttachedLabel(line)
	}
	end := separator
	if !hasBullet && !hasSeparator(line) {
		end = nextQuotation
	}

	var names []string
	hasQuotes := false
	unquotedEnd := len(line)

	for rest := line; rest != ""; {
		rest = withoutBullet(rest)
		if match := quotedName.FindStringSubmatch(rest); match != nil {
			follower := match[3]
			if follower != ":" {
				names = appendName(names, match[1]+match[2])
			}
			hasQuotes = true
			rest = rest[len(match[0]):]
			continue
		}

		piece, after := cutBefore(end, rest)
		if at := comment.FindStringIndex(piece); at != nil {
			unquotedEnd = len(line) - len(rest) + at[0]
			piece, after = piece[:at[0]], ""
		}
		names = appendName(names, bareName(piece))
		rest = after
	}
	if hasQuotes {
		return ListLine{Names: names}
	}

	text := line[:unquotedEnd]
	unsplit := bareName(strings.TrimFunc(text, isSeparatorOrSpace))
	if !hasBullet && hasOnlySpaces(text) {
		names = nil
		for word := range strings.FieldsSeq(unsplit) {
			names = appendName(names, bareName(word))
		}
	}
	if len(names) <= 1 {
		return ListLine{Names: names}
	}
	return ListLine{Names: names, Unsplit: unsplit}
}

func appendName(names []string, name string) []string {
	if name == "" {
		return names
	}
	return append(names, name)
}

func isSeparator(r rune) bool        { return strings.ContainsRune(separators, r) }
func isSeparatorOrSpace(r rune) bool { return isSeparator(r) || unicode.IsSpace(r) }

// cutBefore returns the text before the first match, and the rest, which begins with that match.
func cutBefore(end *regexp.Regexp, text string) (piece, rest string) {
	at := end.FindStringIndex(text)
	if at == nil {
		return text, ""
	}
	return text[:at[0]], text[at[0]:]
}

// hasSeparator reports whether a line has a separator outside its quotes and its comment.
func hasSeparator(line string) bool {
	unquoted := quotation.ReplaceAllString(line, "$3")
	beforeComment, _ := cutBefore(comment, unquoted)
	return separator.MatchString(beforeComment)
}

// withoutAttachedLabel removes the text before a bracket that holds several names. So orders[1] stays whole.
func withoutAttachedLabel(line string) string {
	match := attachedLabel.FindStringSubmatch(line)
	if match == nil {
		return line
	}
	text, inside, after := match[1], match[2], match[3]

	endsName := isSeparatorOrSpace
	if hasSeparator(after) {
		endsName = isSeparator
	}
	if !strings.ContainsFunc(inside, endsName) {
		return line
	}
	return line[len(text):]
}

// withoutBullet removes the separators, the whitespace and the bullet from the start of a text.
func withoutBullet(text string) string {
	text = strings.TrimLeftFunc(text, isSeparatorOrSpace)
	return text[len(bullet.FindString(text)):]
}

// hasOnlySpaces reports whether a line has no separator and no quotes. An apostrophe in a word is no quote.
func hasOnlySpaces(line string) bool {
	if strings.ContainsFunc(line, isSeparator) {
		return false
	}
	for word := range strings.FieldsSeq(line) {
		if word = strings.Trim(word, opening+closing); Unquoted(word) != word {
			return false
		}
	}
	return true
}

// bareName removes from a name what only gives its list a form.
func bareName(text string) string {
	name := strings.TrimSpace(withoutBullet(text))
	name = name[len(label.FindString(name)):]
	name = withoutListBrackets(strings.TrimSpace(name))

	// A quote at the end may close one in the middle, as in: the "big one"
	unquoted := Unquoted(name)
	if strings.HasPrefix(name, unquoted) && strings.ContainsAny(unquoted, quotes) {
		return name
	}
	return unquoted
}

// withoutListBrackets removes the brackets at the ends of a name that have no partner in it, and then those of a whole list.
func withoutListBrackets(name string) string {
	unclosed := countAny(name, opening) - countAny(name, closing)
	for ; unclosed > 0 && strings.ContainsAny(name[:1], opening); unclosed-- {
		name = strings.TrimSpace(name[1:])
	}
	for ; unclosed < 0 && strings.ContainsAny(name[len(name)-1:], closing); unclosed++ {
		name = strings.TrimSpace(name[:len(name)-1])
	}
	return strings.TrimSpace(wholeList.ReplaceAllString(name, "$1$2"))
}

func countAny(text, chars string) (n int) {
	for _, r := range chars {
		n += strings.Count(text, string(r))
	}
	return n
}

// Unquoted removes the quotes from both ends of a text.
func Unquoted(text string) string { return strings.Trim(text, quotes) }
