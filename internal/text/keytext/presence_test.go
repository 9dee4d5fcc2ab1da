package keytext

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWarningDependsOnWhetherTheKeyExists(t *testing.T) {
	const list, quotes, space = ListProblem, "has quotes", "has leading or trailing whitespace"
	for key, want := range map[string][3]string{ // not checked, exists, missing
		"orders":                {"", "", ""},
		"eu:orders/v2+retry":    {"", "", ""},
		"o’brien":               {"", "", ""},
		"my group":              {"", "", list},
		"orders、payments":       {"", "", list},
		"“orders” “payments”":   {"", "", list},
		"orders,payments":       {list, "", list},
		"orders; payments":      {list, "", list},
		"orders payments ":      {space, space, list},
		"orders ":               {space, space, space},
		"# old groups":          {"looks like a comment", "", "looks like a comment"},
		"“orders”":              {quotes, quotes, quotes},
		"‘orders’":              {quotes, quotes, quotes},
		"„orders“":              {quotes, quotes, quotes},
		"«orders»":              {quotes, quotes, quotes},
		"“o’brien and company”": {quotes, quotes, quotes},
	} {
		for _, presence := range []Presence{NotChecked, Exists, Missing} {
			warning, ok := WarningAt([]string{key}, 0, presence)
			require.Equal(t, want[presence], warning.Problem, "%q, presence %d", key, presence)
			require.Equal(t, want[presence] != "", ok)
		}
	}
}

func TestOnlyTheFirstLineCanBeAHeaderAndOnlyIfItDoesNotExist(t *testing.T) {
	lines := []string{"GROUP", "groups"}
	warning, _ := WarningAt(lines, 0, Missing)
	require.Equal(t, "looks like a header", warning.Problem)
	_, ok := WarningAt(lines, 0, Exists)
	require.False(t, ok)
	_, ok = WarningAt(lines, 1, Missing)
	require.False(t, ok)
}

func TestWordsOfAList(t *testing.T) {
	for _, list := range []string{"a b[1]", " a,\tb[1]; ", "a\u00a0b[1]", "['a', 'b[1]']", "“a” | “b[1]”"} {
		require.Equal(t, []string{"a", "b[1]"}, Words(list), list)
	}
}
