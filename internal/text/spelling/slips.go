package spelling

import (
	"unicode"
	"unicode/utf8"
)

// Typed is a name that somebody may have mistyped. It is quick enough for millions of comparisons.
type Typed struct {
	folded Folded
	limit  int
}

// NewTyped allows one slip in a name of at least 3 letters, and two from 8 letters on.
func NewTyped(name string) *Typed {
	t := &Typed{folded: Fold(name)}
	switch n := len(t.folded); {
	case n > longest:
	case n >= 8:
		t.limit = 2
	case n >= 3:
		t.limit = 1
	}
	return t
}

// Folded is a name in lower case, without separators and invisible characters.
type Folded string

// Fold prepares a candidate for comparisons with several typed names.
func Fold(name string) Folded {
	folded := make([]byte, 0, len(name))
	for _, r := range name {
		switch {
		case 'a' <= r && r <= 'z', '0' <= r && r <= '9': // the tables of package unicode are slower
			folded = append(folded, byte(r))
		case 'A' <= r && r <= 'Z':
			folded = append(folded, byte(r-'A'+'a'))
		case r == '-', r == '_', r == '.', !unicode.IsGraphic(r), unicode.IsSpace(r):
		default:
			folded = utf8.AppendRune(folded, unicode.ToLower(r))
		}
	}
	return Folded(folded)
}

// Slips returns how many bytes to insert, delete, change or swap to get the candidate, and whether
// these are few enough. Letter case, separators and invisible characters do not count.
func (t *Typed) Slips(candidate string) (slips int, ok bool) { return t.SlipsTo(Fold(candidate)) }

// SlipsTo is Slips for a folded candidate.
func (t *Typed) SlipsTo(candidate Folded) (slips int, ok bool) {
	a := t.folded
	b := candidate
	difference := max(len(a)-len(b), len(b)-len(a))
	if t.limit == 0 || difference > t.limit {
		return 0, a == b
	}
	slips = countSlips(trimEnd(trimStart(a, b)))
	return slips, slips <= t.limit
}

// A slip replaces a few bytes of one name with a few bytes of the other.
type slip struct{ a, b int }

var (
	swap     = slip{2, 2}
	allSlips = []slip{{1, 0}, {0, 1}, {1, 1}, swap}
)

// fits reports whether the names are long enough for the slip.
func (s slip) fits(a, b Folded) bool { return s.a <= len(a) && s.b <= len(b) }

func swapped(a, b Folded) bool { return a[0] == b[1] && a[1] == b[0] }

// countSlips returns 3 for more than two slips. The names must have no common start and no common end.
// One slip is then at the start, and a second one at the end.
func countSlips(a, b Folded) int {
	switch longer := max(len(a), len(b)); {
	case longer <= 1:
		return longer
	case len(a) == 2 && len(b) == 2 && swapped(a, b):
		return 1
	}
	for _, first := range allSlips {
		possible := first.fits(a, b) && (first != swap || swapped(a, b))
		if possible && differAtEnd(a[first.a:], b[first.b:]) {
			return 2
		}
	}
	return 3
}

// differAtEnd reports whether one slip at the end turns a into b.
func differAtEnd(a, b Folded) bool {
	for _, last := range allSlips {
		same := len(a) - last.a
		if same < 0 || same != len(b)-last.b {
			continue
		}
		possible := last != swap || swapped(a[same:], b[same:])
		if possible && a[:same] == b[:same] {
			return true
		}
	}
	return false
}

// word is the number of bytes that the CPU compares in one step.
const word = 8

// trimStart removes the common start.
func trimStart(a, b Folded) (_, _ Folded) {
	shorter := min(len(a), len(b))
	n := 0
	for n+word <= shorter && a[n:n+word] == b[n:n+word] {
		n += word
	}
	for n < shorter && a[n] == b[n] {
		n++
	}
	return a[n:], b[n:]
}

// trimEnd removes the common end.
func trimEnd(a, b Folded) (_, _ Folded) {
	for min(len(a), len(b)) >= word && a[len(a)-word:] == b[len(b)-word:] {
		a = a[:len(a)-word]
		b = b[:len(b)-word]
	}
	for min(len(a), len(b)) > 0 && a[len(a)-1] == b[len(b)-1] {
		a = a[:len(a)-1]
		b = b[:len(b)-1]
	}
	return a, b
}
