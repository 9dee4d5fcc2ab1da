package auth

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFilterAllowsOnlyNamesThatStartWithAListedPrefix(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	texts := func(count int) (list []string) {
		for range count {
			text := make([]byte, random.IntN(6))
			for n := range text {
				text[n] = "abc"[random.IntN(3)]
			}
			list = append(list, string(text))
		}
		return list
	}

	for range 1_000 {
		prefixes := texts(random.IntN(8))
		maySee := prefixFilter(func() []string { return prefixes })
		for _, name := range texts(30) {
			want := slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
			require.Equal(t, want, maySee(name), "%q with %q", name, prefixes)
		}
	}
}

// Each iteration builds a filter from 1,000 prefixes, and calls it 200,000 times with a name that matches no prefix.
func BenchmarkFilter(b *testing.B) {
	var prefixes []string
	for n := range 1_000 {
		prefixes = append(prefixes, fmt.Sprintf("team-%04d-", n))
	}
	for b.Loop() {
		maySee := prefixFilter(func() []string { return prefixes })
		for range 200_000 {
			maySee("team-1000-orders")
		}
	}
}
