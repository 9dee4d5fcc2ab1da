package keytext

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShortenTruncatesWithoutSplittingACharacter(t *testing.T) {
	for _, c := range []struct {
		text string
		max  int
		want string
	}{
		{"", 0, ""},
		{"orders", 6, "orders"},
		{"orders", 5, "order…"},
		{"orders", 0, "…"},
		{"größe", 3, "gr…"}, // a cut after 3 bytes would split the two-byte ö
		{"größe", 4, "grö…"},
		{"\x80\x80\x80", 2, "…"},
	} {
		require.Equal(t, c.want, Shorten(c.text, c.max), "%q, %d", c.text, c.max)
	}
}
