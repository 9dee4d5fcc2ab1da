package console_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/democluster"
)

const separately = "Look up the names separately"

// namesOf pastes the text, follows the link that splits it, and returns the lines that the form then has.
func (c client) namesOf(path, text string) []string {
	page := c.press(c.paste(path, text), separately, nil)
	return strings.Split(c.formOf(page).fields.Get("keys"), "\n")
}

func TestSplittingInventsNoName(t *testing.T) {
	simulate(t, consoletest.StartWithNames, func(t *testing.T, c client) {
		for text, want := range map[string][]string{
			"- orders team\n- payments":                     {"orders team", "payments"},
			"orders team, payments":                         {"orders team", "payments"},
			"orders payments":                               {"orders", "payments"},
			"[orders payments]":                             {"orders", "payments"},
			`["\u0437\u0430\u043a\u0430\u0437\u044b", "a"]`: {"заказы", "a"},
			"a\n[\n  \"\\u044f\",\n  \"b\"\n]\nc":           {"a", "я", "b", "c"},
		} {
			require.Equal(t, want, c.namesOf("lookup", text), text)
		}
	})
}

func TestNameThatExistsIsNeverSplit(t *testing.T) {
	simulate(t, consoletest.StartWithNames, func(t *testing.T, c client) {
		for text, want := range map[string][]string{
			"my group\neu,us\na b":     {"my group", "eu,us", "a", "b"},
			"- eu,us\n- eu,asia":       {"eu,us", "eu", "asia"},
			"my group ":                {"my group"},
			"[my group]":               {"my group"},
			"  my group\n  your group": {"my group", "your", "group"},
			"[eu,us,\n my group]":      {"eu,us", "my group"},
		} {
			require.Equal(t, want, c.namesOf("lookup", text), text)
		}
	})
}

func TestLineThatMayExistIsNotSplitAtItsSpaces(t *testing.T) {
	simulateCluster(t, democluster.Scene("staging"), func(t *testing.T, c client) {
		c = c.as(consoletest.Billing) // the policy denies the lookup, so nothing is known about any line
		require.Equal(t, []string{"my group", "our group", "a", "b"}, c.namesOf("lookup", "my group\n our group\na, b"))
		require.Equal(t, []string{"a", "b"}, c.namesOf("lookup", "a b"))
		require.NotContains(t, c.paste("lookup", "my group\na").text(), separately, "the link would change nothing")
	})
}

func TestNamesWithOnlyQuotesOrSpacesGetTheLink(t *testing.T) {
	simulate(t, consoletest.StartWithNames, func(t *testing.T, c client) {
		for _, text := range []string{"\"orders\"\n\"payments\"", "orders \n payments", "“orders”\npayments", "\"orders\npayments\""} {
			require.Equal(t, []string{"orders", "payments"}, c.namesOf("lookup", text), text)
		}
		c.press(c.get("explain?key=%22orders%22"), separately, nil).requireText(t, http.StatusOK, "is the coordinator for orders")
		require.NotContains(t, c.paste("lookup", "orders\nordres\norders[1]\n{tenant}").text(), separately)
	})
}

func TestPastedListGetsOneShortNotice(t *testing.T) {
	simulate(t, consoletest.StartWithNames, func(t *testing.T, c client) {
		page := c.paste("lookup", "groups:\n# old ones\n- orders\n\"payments\"\n shipping\na, b")
		notices := page.findAll(`(?s)class="notices">(.*?)</ul>`)
		require.Len(t, notices, 1)
		require.Equal(t, "Your text looks like a list. coordsvc treats each line as one key, including any quotes, bullets and spaces. "+separately,
			strings.TrimSpace(reply{html: notices[0]}.text()))
	})
}
