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

func TestWordsOfAList(t *testing.T) {
	for _, list := range []string{"a b[1]", " a,\tb[1]; ", "a\u00a0b[1]", "['a', 'b[1]']", "“a” | “b[1]”"} {
		require.Equal(t, []string{"a", "b[1]"}, Words(list), list)
	}
}

func TestWordsKeepWhatIsInQuotesTogether(t *testing.T) {
	for list, want := range map[string][]string{
		`"my group" "orders"`:      {"my group", "orders"},
		`["my group","a, b"]`:      {"my group", "a, b"},
		`'my group' orders`:        {"my group", "orders"},
		`“o’brien and co” o'neill`: {"o’brien and co", "o'neill"},
		`o'brien o'neill`:          {"o'brien", "o'neill"},
		`"orders payments`:         {"orders", "payments"},
	} {
		require.Equal(t, want, Words(list), list)
	}
}

func TestWordsLeaveAKeyWithPunctuationWhole(t *testing.T) {
	for _, key := range []string{"app-1", "-x", "x-", "a[0]", "[eu]orders[1]", "orders(eu)", "{tenant}", "${GROUP}", "{{group}}", "${A:-${B}}", "a(b(c))", "g:topicId:0", "a#1", "a=b", "o'brien", "_"} {
		require.Equal(t, []string{key}, Words(key))
		require.Equal(t, []string{key, key}, Words("["+key+", "+key+"]"))
		_, warns := WarningAt([]string{key}, 0, false)
		require.False(t, warns, key)
	}
}

func TestLabelOrBulletIsPartOfAListOnlyAmongOtherLines(t *testing.T) {
	for _, key := range []string{"orders:", "*"} {
		_, warns := WarningAt([]string{key}, 0, false)
		require.False(t, warns, key)
		warning, _ := WarningAt([]string{key, "- payments"}, 0, false)
		require.Equal(t, ListProblem, warning.Problem, key)
	}
}
