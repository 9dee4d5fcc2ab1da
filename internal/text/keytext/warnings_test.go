package keytext

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPrintedListGetsAWarningButAnOrdinaryKeyDoesNot(t *testing.T) {
	lists := map[string][]string{
		"Python":     {`['a']`, `['a', 'b']`, `[]`, `('a',)`, `{'a'}`, `['a[1]']`, `dict_keys(['a'])`, `frozenset({'a'})`},
		"JavaScript": {`["a"]`, `[ 'a' ]`, `[object Set]`, `Set(1) { 'a' }`},
		"Java":       {`[a]`, `[Ljava.lang.String;@1b6d3586`},
		"Go":         {`[a b]`, `[]string{"a"}`, `map[a:{}]`},
		"PowerShell": {`System.Object[]`, `System.String[]`, `System.Collections.ArrayList`, "System.Collections.Generic.List`1[System.String]"},
	}
	for language, keys := range lists {
		want := []Warning{{Count: len(keys), Problem: "looks like a list", Advice: ListAdvice}}
		require.Equal(t, want, Warnings(keys), language)
		require.Equal(t, want, JSONWarnings(keys), language)
		require.Equal(t, want, ListWarnings(keys), language)
	}

	for _, key := range []string{"orders[1]", "orders[]", "[eu]orders", "[eu]orders[1]", "[", "{tenant}", "orders(eu)", "map[1]", "System.Billing", "my group"} {
		require.Empty(t, Warnings([]string{key}), key)
	}
}
