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
// one by one would be too slow, because an API call may have 256 patterns, and a pattern such as *aaab* takes len(pattern)
// × len(name) steps for each name.
type matcher struct {
	// namesByChar indexes the topic names by character and position. For example, namesByChar['x'][2] is the set of names
	// whose third character is x. The wildcard ? fits any character, so namesByChar['?'][2] is the set of names that have
	// a third character.
	namesByChar [utf8.RuneSelf][]nameSet
	// ofLength[n] are the names with n characters.
	ofLength []nameSet
	// candidateSets is scratch space for [matcher.match], which reads a pattern from left to right. It holds the names
	// that can still match, indexed by how many of their characters the stars have consumed. For example, after "a*c" the
	// name "axyc" is in candidateSets[2], because the star consumed "xy".
	candidateSets []nameSet
}

func newMatcher(names []string) *matcher {
	longest := 0
	for _, name := range names {
		longest = max(longest, len(name))
	}
	b := &matcher{ofLength: make([]nameSet, longest+1), candidateSets: make([]nameSet, longest+1)}

	add := func(char rune, position int, name nameSet) {
		if b.namesByChar[char] == nil {
			b.namesByChar[char] = make([]nameSet, longest)
		}
		b.namesByChar[char][position] |= name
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
	if fixed >= len(b.candidateSets) {
		return 0
	}

	all := b.candidateSets[:len(b.candidateSets)-fixed]
	clear(all)
	all[0] = ^nameSet(0)
	candidateSets := all[:1] // until the first star, stars have consumed 0 characters, so only index 0 is in use

	position := 0
	for _, char := range []byte(pattern) {
		switch {
		case char == '*':
			candidateSets = all
			matchStar(candidateSets)
		case b.namesByChar[char] == nil, !matchChar(candidateSets, b.namesByChar[char][position:]):
			return 0
		default:
			position++
		}
	}

	for n, names := range candidateSets {
		found |= names & b.ofLength[fixed+n]
	}
	return found
}

// matchStar updates candidateSets for the next "*" in the pattern. candidateSets[n] holds the names that can still match
// if the pattern's earlier stars have consumed n characters in total. This star can consume any number of further
// characters, so each name in candidateSets[n] is added to every set with a higher index.
func matchStar(candidateSets []nameSet) {
	var earlier nameSet
	for n, names := range candidateSets {
		earlier |= names
		candidateSets[n] = earlier
	}
}

// matchChar handles one pattern character other than "*". It keeps in candidateSets[n] (see matchStar) only the names that
// are also in namesWithChar[n], which have that character at the right position. It reports whether any name is left.
func matchChar(candidateSets, namesWithChar []nameSet) bool {
	var remaining nameSet

	// Both slices are indexed by n, the number of characters that the stars have consumed so far.
	for n, names := range namesWithChar[:len(candidateSets)] {
		candidateSets[n] &= names
		remaining |= candidateSets[n]
	}
	return remaining != 0
}
