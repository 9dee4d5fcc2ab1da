package verdict

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// validPattern has the characters of Kafka's topic names, and the wildcards.
var validPattern = regexp.MustCompile(`^[a-zA-Z0-9._*?-]+$`)

// CheckPattern returns an error for a pattern that no topic can match.
func CheckPattern(pattern string) error {
	const longestTopic = 249
	if len(pattern) <= longestTopic && validPattern.MatchString(pattern) {
		return nil
	}
	const shownBytes = 60
	return fmt.Errorf("%s is not a topic name or a pattern; write * for any text and ? for one character, as in scratch-*",
		keytext.Quote(keytext.Shorten(pattern, shownBytes)))
}

// A nameSet has one bit for each name of a batch.
type nameSet uint64

const batchSize = 64

// A batch compares a pattern with up to batchSize names at the same time. Name by name, a pattern such
// as *aaab* costs the product of both lengths for each topic, and a request may have 256 patterns.
type batch struct {
	// having['x'][n] are the names with an x at position n. having['?'][n] are those with any character there.
	having [utf8.RuneSelf][]nameSet
	// ofLength[n] are the names with n characters.
	ofLength []nameSet
	// matching[n] is for match. It has the names that match so far if the stars stand for n characters.
	matching []nameSet
}

func newBatch(names []string) *batch {
	longest := 0
	for _, name := range names {
		longest = max(longest, len(name))
	}
	b := &batch{ofLength: make([]nameSet, longest+1), matching: make([]nameSet, longest+1)}
	add := func(char rune, position int, name nameSet) {
		if b.having[char] == nil {
			b.having[char] = make([]nameSet, longest)
		}
		b.having[char][position] |= name
	}
	for n, name := range names {
		if strings.Contains(name, "/") { // as in a shell, no wildcard stands for a slash
			continue
		}
		position := 0
		for _, char := range name {
			add('?', position, 1<<n)
			if char < utf8.RuneSelf {
				add(char, position, 1<<n)
			}
			position++
		}
		b.ofLength[position] |= 1 << n
	}
	return b
}

// match returns the names that match a pattern. The pattern must pass CheckPattern.
func (b *batch) match(pattern string) (found nameSet) {
	fixed := len(pattern) - strings.Count(pattern, "*")
	if fixed >= len(b.matching) {
		return 0
	}
	all := b.matching[:len(b.matching)-fixed]
	clear(all)
	all[0] = ^nameSet(0)
	matching := all[:1] // the rest is empty until the first star
	position := 0
	for _, char := range []byte(pattern) {
		switch {
		case char == '*':
			matching = all
			stretch(matching)
		case b.having[char] == nil, !narrow(matching, b.having[char][position:]):
			return 0
		default:
			position++
		}
	}
	for n, names := range matching {
		found |= names & b.ofLength[fixed+n]
	}
	return found
}

// stretch lets a star stand for any number of further characters.
func stretch(matching []nameSet) {
	var earlier nameSet
	for n, names := range matching {
		earlier |= names
		matching[n] = earlier
	}
}

// narrow keeps the names that have the next character of the pattern. It reports whether any remain.
func narrow(matching, having []nameSet) bool {
	var remaining nameSet
	for n, names := range having[:len(matching)] {
		matching[n] &= names
		remaining |= matching[n]
	}
	return remaining != 0
}
