package spelling

import (
	"unicode"
	"unicode/utf8"
)

// Typed is a name that somebody may have mistyped, prepared for comparison with candidates. A comparison is fast enough
// to run millions of times.
type Typed struct {
	folded Folded
	limit  int
}

// NewTyped prepares a name that the user has typed, for comparison with known names. The length of the name after [Fold]
// decides how many typos a match tolerates: one for 3 to 7 bytes, and two for 8 to 100 bytes (maxNameLength). For any
// other length, the folded names must match exactly.
func NewTyped(name string) *Typed {
	t := &Typed{folded: Fold(name)}
	switch n := len(t.folded); {
	case n > maxNameLength:
	case n >= 8:
		t.limit = 2
	case n >= 3:
		t.limit = 1
	}
	return t
}

// Folded is a name in lower case, without separators and invisible characters.
type Folded string

// Fold returns name in lower case, without separators (dashes, underscores, dots and whitespace) and without invisible
// characters such as control characters. To compare one known name with many [Typed] names, fold the known name once, and
// pass the result to [Typed.SlipsTo].
func Fold(name string) Folded {
	folded := make([]byte, 0, len(name))
	for _, r := range name {
		switch {
		case 'a' <= r && r <= 'z', '0' <= r && r <= '9': // handle ASCII here, because package unicode is slower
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

// Slips returns the number of typos between the name and the candidate, and whether they are few enough for a match. A
// typo inserts, deletes or changes a byte, or swaps two adjacent bytes. Letter case, separators and invisible characters
// don't count. The number is exact only if ok is true.
func (t *Typed) Slips(candidate string) (slips int, ok bool) { return t.SlipsTo(Fold(candidate)) }

// SlipsTo is like Slips, for a candidate that has already gone through [Fold].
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

// A slip is one kind of typo in a comparison of two names, a and b. Its fields say how many bytes of each name the typo
// affects. For example, {1, 0} means that one byte of a is missing from b.
type slip struct{ a, b int }

var (
	swap     = slip{2, 2}
	allSlips = []slip{{1, 0}, {0, 1}, {1, 1}, swap}
)

// fits reports whether both names are long enough to contain this kind of typo. For example, a swap needs
// two bytes in each.
func (s slip) fits(a, b Folded) bool { return s.a <= len(a) && s.b <= len(b) }

func swapped(a, b Folded) bool { return a[0] == b[1] && a[1] == b[0] }

// countSlips returns the number of typos between a and b, or 3 if there are more than two. The caller must have removed
// their common prefix and suffix.
func countSlips(a, b Folded) int {
	switch longer := max(len(a), len(b)); {
	case longer <= 1:
		return longer
	case len(a) == 2 && len(b) == 2 && swapped(a, b):
		return 1
	}

	// The common prefix and suffix are gone, so a and b differ at both ends. For example, "timeout" and "tumeoot" have
	// become "imeou" and "umeoo". If there are exactly two typos, one is therefore at each end. Try each kind of typo at the
	// start, and let differAtEnd check whether the rest differs by just one typo at the end.
	for _, first := range allSlips {
		possible := first.fits(a, b) && (first != swap || swapped(a, b))
		if possible && differAtEnd(a[first.a:], b[first.b:]) {
			return 2
		}
	}
	return 3
}

// differAtEnd reports whether a single typo at the end turns a into b.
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

// wordSize is the number of bytes that the CPU compares in one step.
const wordSize = 8

// trimStart removes the common prefix of a and b.
func trimStart(a, b Folded) (_, _ Folded) {
	shorter := min(len(a), len(b))
	n := 0
	for n+wordSize <= shorter && a[n:n+wordSize] == b[n:n+wordSize] {
		n += wordSize
	}
	for n < shorter && a[n] == b[n] {
		n++
	}
	return a[n:], b[n:]
}

// trimEnd removes the common suffix of a and b.
func trimEnd(a, b Folded) (_, _ Folded) {
	for min(len(a), len(b)) >= wordSize && a[len(a)-wordSize:] == b[len(b)-wordSize:] {
		a = a[:len(a)-wordSize]
		b = b[:len(b)-wordSize]
	}
	for min(len(a), len(b)) > 0 && a[len(a)-1] == b[len(b)-1] {
		a = a[:len(a)-1]
		b = b[:len(b)-1]
	}
	return a, b
}
