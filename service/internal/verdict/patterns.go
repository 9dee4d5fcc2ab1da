package verdict

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/coordsvc/coordsvc/internal/text/keytext"
)

// validPattern accepts the characters that Kafka allows in topic names, and the wildcards * and ?.
var validPattern = regexp.MustCompile(`^[a-zA-Z0-9._*?-]+$`)

// CheckPattern returns an error if a pattern is empty, is longer than a topic name may be, or has a character that is
// neither valid in a topic name nor a wildcard.
func CheckPattern(pattern string) error {
	const longestTopic = 249
	if len(pattern) <= longestTopic && validPattern.MatchString(pattern) {
		return nil
	}
	const shownBytes = 60
	return fmt.Errorf("%s is not a topic name or a pattern; write * for any text and ? for one character, as in scratch-*",
		keytext.Quote(keytext.Shorten(pattern, shownBytes)))
}

// A nameSet is a bit set over the topic names that were passed to newMatcher. Bit n stands for the name at index n.
type nameSet uint64

const maxMatcherNames = 64

// A matcher compares a pattern with up to maxMatcherNames topic names at once, using bit operations. Matching the names
// one by one would be too slow. A call may have 256 patterns, and a pattern such as *aaab* takes len(pattern) * len(name)
// steps for each name.
type matcher struct {
	// having indexes the topic names by character and position. For example, having['x'][2] is the set of names whose third
	// character is x. The wildcard ? fits any character, so having['?'][2] is the set of names that have a third character.
	having [utf8.RuneSelf][]nameSet
	// ofLength[n] are the names with n characters.
	ofLength []nameSet
	// matching is scratch space for [matcher.match]. matching[n] holds the names that fit the pattern so far if its stars
	// match n characters in total. For example, after "a*c", matching[2] holds the names whose beginning fits "a??c".
	matching []nameSet
}

func newMatcher(names []string) *matcher {
	longest := 0
	for _, name := range names {
		longest = max(longest, len(name))
	}
	b := &matcher{ofLength: make([]nameSet, longest+1), matching: make([]nameSet, longest+1)}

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
func (b *matcher) match(pattern string) (found nameSet) {
	fixed := len(pattern) - strings.Count(pattern, "*")
	if fixed >= len(b.matching) {
		return 0
	}

	all := b.matching[:len(b.matching)-fixed]
	clear(all)
	all[0] = ^nameSet(0)
	matching := all[:1] // until the first star, stars have consumed 0 characters, so only index 0 is in use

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

// stretch updates matcher.matching for a "*" in the pattern. A star can stand for any number of characters,
// so stretch copies each name to all higher indexes. For example, a name in matching[1] is added to
// matching[2], matching[3] and so on.
func stretch(matching []nameSet) {
	var earlier nameSet
	for n, names := range matching {
		earlier |= names
		matching[n] = earlier
	}
}

// narrow updates matcher.matching for a pattern character other than "*". It removes the names whose next character
// doesn't fit, and reports whether any name is left.
func narrow(matching, having []nameSet) bool {
	var remaining nameSet

	// If the stars so far stand for n characters, the pattern character must appear n places further to the right. having[n]
	// holds the names that have the character in that place.
	for n, names := range having[:len(matching)] {
		matching[n] &= names
		remaining |= matching[n]
	}
	return remaining != 0
}
