package spelling

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEditDistanceIgnoresCaseAndSeparators(t *testing.T) {
	const tooMany = -1
	for pair, want := range map[[2]string]int{
		{"ordres", "orders"}: 1, {"order", "orders"}: 1, {"Orders ", "orders"}: 0, {"\u200borders", "orders"}: 0, {"billing_daily", "billing-daily"}: 0,
		{"biling-dialy", "billing-daily"}: 2, {"A", "a"}: 0, {"ÄZ.09", "äz09"}: 0,
		{"ordres", "offers"}: tooMany, {"a", "b"}: tooMany, {"billing-daily", "billing-mailer"}: tooMany, {"orders", "orders-service"}: tooMany,
	} {
		got, ok := NewTyped(pair[0]).Slips(pair[1])
		if !ok {
			got = tooMany
		}
		require.Equal(t, want, got, pair)
	}
}

// referenceDistance returns the edit distance (optimal string alignment) by the textbook algorithm, which fills the whole
// table.
func referenceDistance(a, b Folded) int {
	d := make([][]int, len(a)+1)
	for i := range d {
		d[i] = make([]int, len(b)+1)
		for j := range d[i] {
			if i == 0 || j == 0 {
				d[i][j] = i + j
				continue
			}
			d[i][j] = min(d[i-1][j], d[i][j-1], d[i-1][j-1]) + 1
			if a[i-1] == b[j-1] {
				d[i][j] = d[i-1][j-1]
			} else if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				d[i][j] = min(d[i][j], d[i-2][j-2]+1)
			}
		}
	}
	return d[len(a)][len(b)]
}

func TestTypoCountMatchesAReferenceEditDistance(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	letters := []rune("aaaabbcB-é")
	letter := func() rune { return letters[random.IntN(len(letters))] }

	for range 20_000 {
		var name []rune
		for range 4 + random.IntN(24) {
			name = append(name, letter())
		}
		other := slices.Clone(name)
		for range random.IntN(4) {
			switch at := random.IntN(len(other)); random.IntN(4) {
			case 0:
				other = slices.Insert(other, random.IntN(len(other)+1), letter())
			case 1:
				other = slices.Delete(other, at, at+1)
			case 2:
				other[at] = letter()
			default:
				slices.Reverse(other[at:min(at+2, len(other))])
			}
		}

		typed := NewTyped(string(name))
		want := referenceDistance(typed.folded, Fold(string(other)))
		got, ok := typed.Slips(string(other))
		require.Equal(t, want <= typed.limit, ok, "%q and %q", name, other)
		if ok {
			require.Equal(t, want, got, "%q and %q", name, other)
		}
	}
}
