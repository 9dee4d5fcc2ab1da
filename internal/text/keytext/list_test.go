package keytext

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func namesIn(text string) (names []string) {
	for _, line := range ReadList(strings.Split(text, "\n")) {
		names = append(names, line.Names...)
	}
	return names
}

func TestSpacesSeparateNamesOnlyIfNothingElseDoes(t *testing.T) {
	for _, list := range []string{
		"a b[1]", "a\u00a0b[1]", "  a   b[1] ", "[a b[1]]", "(a b[1])", "groups: a b[1]", "a b[1] # old, unused",
		"GROUPS=(a b[1])", "GROUPS=(a b[1]) # old", "GROUPS=(a b[1])\t# old", "GROUPS=(a b[1])\t\t # old", "a b[1]\t\t# old",
	} {
		assert.Equal(t, []string{"a", "b[1]"}, namesIn(list), list)
	}
	assert.Equal(t, []string{"o'brien", "o'neill"}, namesIn("o'brien o'neill"))

	for _, list := range []string{
		"- orders team\n- b", "• orders team\n•\tb", "  * orders team \n  * b", "1. orders team\n2) b", "– orders team\n+ b",
		"orders team, b", "orders team;b;", "orders team\tb", "orders team | b", "orders team、b",
		"[orders team, b]", "{orders team, b}", "[orders team,\nb]", `"orders team" b`, "\"orders team\nb\"", "“orders team”\n‘b’",
		"● orders team\n○ b", "· orders team\n> b", "groups=[orders team, b]", "groups = [orders team, b]", "Set(orders team, b)",
		"groups=[orders team, b];", "groups=[orders team, b], ", "groups=[orders team, b] # (old)",
		"my groups:\n- orders team # the \"old\" one\n- b", "my groups: orders team, b",
	} {
		assert.Equal(t, []string{"orders team", "b"}, namesIn(list), list)
	}
}

func TestQuotesKeepANameTogether(t *testing.T) {
	for list, want := range map[string][]string{
		`"my group" "orders"`:            {"my group", "orders"},
		`('my group','a, b')`:            {"my group", "a, b"},
		`["it's", 'a # b', 'x: y']`:      {"it's", "a # b", "x: y"},
		`“o’brien and co” o'neill`:       {"o’brien and co", "o'neill"},
		`orders "my group" billing`:      {"orders", "my group", "billing"},
		`orders "eu, us" billing`:        {"orders", "eu, us", "billing"},
		`"a, b" "c, d" e "f" g`:          {"a, b", "c, d", "e", "f", "g"},
		`a "my group" b # old, unused`:   {"a", "my group", "b"},
		`class of '99, class of '98`:     {"class of '99", "class of '98"},
		`o'brien, the admins' one`:       {"o'brien", "the admins' one"},
		`zoë's team, the admins' one`:    {"zoë's team", "the admins' one"},
		`"a", "b".`:                      {"a", "b"},
		`'o'brien'`:                      {"o'brien"},
		`groups = ['a b']`:               {"a b"},
		`dict_keys(['a', 'b'])`:          {"a", "b"},
		`{'groups': ['a'], 'more': 'b'}`: {"a", "b"},
		`- the "big" one`:                {`the "big" one`},
		`- the "big one"`:                {`the "big one"`},
		`"corp\billing"`:                 {`corp\billing`},
	} {
		assert.Equal(t, want, namesIn(list), list)
	}
}

func TestNameKeepsWhatIsInsideItWhereverItStandsInAList(t *testing.T) {
	for _, name := range []string{"orders(eu west)", "${A:-a b}", `the "big" one`, `orders team "x"`, "class of '99"} {
		assert.Equal(t, []string{name, "b"}, namesIn(name+", b"))
		assert.Equal(t, []string{name, "b"}, namesIn(name+",\nb"))
		assert.Equal(t, []string{"b", name}, namesIn("b, "+name))
		assert.Equal(t, []string{name}, namesIn("- "+name))
	}
	assert.Equal(t, []string{"🚀 launch"}, namesIn("- 🚀 launch\n–\n+\n1."))
}

func TestJSONArrayIsDecoded(t *testing.T) {
	const first, second = `"\u0437\u0430\u043a\u0430\u0437\u044b"`, `"a \"b\", c\\d "`
	for _, list := range []string{
		"[" + first + ", " + second + "]",
		"[\n  " + first + ",\n  " + second + "\n]",
		"{\n \"groups\": [\n  " + first + ",\n  " + second + "\n ]\n}",
		"[" + first + "]\n[" + second + ", null]",
	} {
		assert.Equal(t, []string{"заказы", `a "b", c\d `}, namesIn(list), list)
	}
	assert.Equal(t, []string{"a", "b", "c"}, namesIn("- a\n[\"b\"]\n- c"))
	assert.Equal(t, []string{"a"}, namesIn("# groups: [\"x\"]\n- a"))
}

func TestNameWithPunctuationStaysWhole(t *testing.T) {
	for _, key := range []string{
		"app-1", "-x", "x-", "1.5", "a[0]", "orders[]", "[eu]orders[1]", "orders(eu)", "{tenant}", "${GROUP}", "{{group}}", "${A:-${B}}", "a(b(c))",
		"g:topicId:0", "a#1", "a=b", "o'brien", "_",
	} {
		for _, list := range []string{"%\n%", "% %", "[%, %]", "[% %]", "(%, %)", "{%, %}", "- %\n- %", "[%,\n%]"} {
			list = strings.ReplaceAll(list, "%", key)
			assert.Equal(t, []string{key, key}, namesIn(list), list)
		}
		_, warns := WarningAt([]string{key}, 0, false)
		assert.False(t, warns, key)
	}
}

func TestUnsplitNameLosesOnlyTheFormOfItsList(t *testing.T) {
	for line, want := range map[string]string{
		"eu,us": "eu,us", "  - eu,us # old": "eu,us", "[eu,us,": "eu,us", "groups: [my group]": "my group", " my group ": "my group",
		"- my group": "", `"eu", "us"`: "",
	} {
		assert.Equal(t, want, ReadLine(line).Unsplit, line)
	}
}

// FuzzListInventsNoText checks that each name of a line that isn't JSON is a part of that line.
func FuzzListInventsNoText(f *testing.F) {
	for _, line := range []string{"- a b, ['c'] # d", "(((", ")))", "[ ", " ]", "{a:", "“”", "\t#"} {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		read := readPlainLine(line)
		for _, name := range append(read.Names, read.Unsplit) {
			assert.Contains(t, line, name)
		}
	})
}
