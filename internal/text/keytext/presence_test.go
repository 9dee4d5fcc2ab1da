package keytext

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWarningDependsOnWhetherTheKeyExists(t *testing.T) {
	const list, quotes, space = ListProblem, "has quotes", "has leading or trailing whitespace"
	for key, want := range map[string]struct{ exists, otherwise string }{
		"orders":                {"", ""},
		"eu:orders/v2+retry":    {"", ""},
		"o’brien":               {"", ""},
		"my group":              {"", list},
		"orders、payments":       {"", list},
		"“orders” “payments”":   {"", list},
		"orders,payments":       {"", list},
		"orders; payments":      {"", list},
		"orders payments ":      {space, list},
		"orders ":               {space, space},
		"# old groups":          {"", "looks like a comment"},
		"“orders”":              {quotes, quotes},
		"‘orders’":              {quotes, quotes},
		"„orders“":              {quotes, quotes},
		"«orders»":              {quotes, quotes},
		"“o’brien and company”": {quotes, quotes},
	} {
		for exists, problem := range map[bool]string{true: want.exists, false: want.otherwise} {
			warning, ok := WarningAt([]string{key}, 0, exists)
			require.Equal(t, problem, warning.Problem, "%q, exists: %t", key, exists)
			require.Equal(t, problem != "", ok)
		}
	}
}

func TestOnlyTheFirstLineCanBeAHeaderAndOnlyIfItDoesNotExist(t *testing.T) {
	lines := []string{"GROUP", "groups"}
	warning, _ := WarningAt(lines, 0, false)
	require.Equal(t, "looks like a header", warning.Problem)
	_, ok := WarningAt(lines, 0, true)
	require.False(t, ok)
	_, ok = WarningAt(lines, 1, false)
	require.False(t, ok)
}

func TestLabelOrBulletIsPartOfAListOnlyAmongOtherLines(t *testing.T) {
	for _, key := range []string{"orders:", "*"} {
		_, warns := WarningAt([]string{key}, 0, false)
		require.False(t, warns, key)
		warning, _ := WarningAt([]string{key, "- payments"}, 0, false)
		require.Equal(t, ListProblem, warning.Problem, key)
	}
}
