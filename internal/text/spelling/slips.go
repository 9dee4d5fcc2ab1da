package spelling

import (
	"slices"
	"strings"
	"unicode"
)

// Typed is a name that somebody may have mistyped. It is quick enough for a million comparisons, but
// not safe for concurrent use.
type Typed struct {
	folded string
	limit  int
	rows   [3][]int
}

// NewTyped allows one slip in a name of at least 3 letters, and two from 8 letters on.
func NewTyped(name string) *Typed {
	t := &Typed{folded: foldName(name)}
	switch n := len(t.folded); {
	case n > longest:
	case n >= 8:
		t.limit = 2
	case n >= 3:
		t.limit = 1
	}
	return t
}

func foldName(name string) string {
	return strings.Map(func(r rune) rune {
		if r == '-' || r == '_' || r == '.' || !unicode.IsGraphic(r) || unicode.IsSpace(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

// Slips returns how many bytes to insert, delete, change or swap to get the candidate, and whether
// these are few enough. Letter case, separators and invisible characters do not count.
func (t *Typed) Slips(candidate string) (slips int, ok bool) {
	a, b := foldName(candidate), t.folded
	if t.limit == 0 || len(a) > len(b)+t.limit || len(b) > len(a)+t.limit {
		return 0, a == b
	}
	if t.rows[0] == nil {
		t.rows = [3][]int{make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)}
	}
	older, above, row := t.rows[0], t.rows[1], t.rows[2]
	for j := range above {
		above[j] = j
	}
	for i := range len(a) {
		row[0] = i + 1
		for j := range len(b) {
			row[j+1] = min(above[j], above[j+1], row[j]) + 1
			if a[i] == b[j] {
				row[j+1] = above[j]
			} else if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], older[j-1]+1)
			}
		}
		if slices.Min(row) > t.limit {
			return 0, false
		}
		older, above, row = above, row, older
	}
	return above[len(b)], above[len(b)] <= t.limit
}
