package console_test

import (
	"log/slog"
	"net/http"
	"net/url"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console"
	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/democluster"
)

func lookupOf(keys ...string) string { return "lookup?" + url.Values{"keys": keys}.Encode() }

func TestNotesNameTheKeysThatLookLikeAMistake(t *testing.T) {
	simulate(t, consoletest.StartWithNames, func(t *testing.T, c client) {
		c.get(lookupOf("GROUP", "a b", "my group")).requireText(t, http.StatusOK, `"GROUP" looks like a header.`, `"a b" looks like a list.`)
		c.get(lookupOf("‘orders’")).requireText(t, http.StatusOK, ` ‘orders’ has quotes.`)
		c.get(lookupOf("#1", "#2", "#3", "#4", "#5", "#6", "#7")).requireText(t, http.StatusOK, `"#5" and 2 more looks like a comment.`)

		require.NotContains(t, c.get(lookupOf("my group", "eu,us", "ordres")).text(), "looks like")
	})
}

func TestKeyWithASpaceGetsANoteEvenIfKafkaCannotTellWhetherItExists(t *testing.T) {
	simulate(t, consoletest.StartOutages, func(t *testing.T, c client) {
		page := c.get(lookupOf("my group", "our group", "your group", "their group") + "&cluster=two-down")
		for _, key := range page.findAll(`class="key">.*?<bdi>([^<]*)</bdi>.*(?:Unreachable|No coordinator)</td>`) {
			require.Contains(t, c.get("explain?cluster=two-down&key="+url.QueryEscape(key)).text(), "looks like a list")
			return
		}
		require.Fail(t, "one of the keys must have a coordinator that is down")
	})
}

func TestLookupAndExplainSayWhatIsWrongInWholeSentences(t *testing.T) {
	rebalancing := consoletest.LongNames
	simulate(t, consoletest.StartWithNames, func(t *testing.T, c client) {
		for path, want := range map[string][]string{
			lookupOf("orders", "payments"):              {"Both groups have a coordinator Checked"},
			lookupOf("a", "b"):                          {"Neither group exists"},
			lookupOf("a", "b", "c"):                     {"None of the 3 groups exists"},
			lookupOf("a", "b", "orders"):                {"2 of 3 groups do not exist"},
			lookupOf("a", "orders", rebalancing[0]):     {"1 of 3 groups has a problem, and 1 does not exist", "The group is rebalancing"},
			lookupOf(rebalancing...):                    {"All 3 groups have a coordinator, but each has a problem", "Each group is rebalancing"},
			"explain?key=" + rebalancing[0]:             {"The group is rebalancing"},
			"explain?key=-x":                            {"repeat this check with the client's bootstrap address. coordsvc explain --kafka-brokers HOST:PORT -- -x"},
			"explain?keyType=TRANSACTION&key=x":         {"coordsvc explain x --type transaction --kafka-brokers HOST:PORT"},
			"explain?key=ledger-1":                      {"A transactional id has this name. Explain the transactional id"},
			"explain?keyType=TRANSACTION&key=orders":    {"A group has this name. Explain the group"},
			lookupOf("ledger-1", "ledger-2"):            {"Transactional ids have these names. Look up the transactional ids"},
			lookupOf("orders") + "&keyType=TRANSACTION": {"A group has this name. Look up the group"},
		} {
			page := c.get(path)
			page.requireText(t, http.StatusOK, want...)
			require.Empty(t, page.flagsInAdvice(), path)
		}
	})
}

func TestLookupOfTheOtherKeyTypeKeepsTheList(t *testing.T) {
	simulate(t, consoletest.StartWithNames, func(t *testing.T, c client) {
		page := c.press(c.get(lookupOf("ledger-1", "ledger-2", "orders")), "Look up the transactional ids", nil)
		page.requireText(t, http.StatusOK, "1 of 3 transactional ids does not exist", "A group has this name.", "ledger-1", "Found")

		page = c.press(page, "Look up the group", nil)
		require.Equal(t, url.Values{"keyType": {"GROUP"}, "keys": {"ledger-1\nledger-2\norders"}}, c.formOf(page).fields)
	})
}

func TestSuggestionsBecomeLinks(t *testing.T) {
	const suggested = `"suggestions":[{"field":"timeout"},{"rpc":"IsWhole"},{"rpc":"ListPartitions","field":"node_ids","values":["2"]}]`
	const explanation = `"results":[{"key":"k","explanation":{"finding":"NOT_CHECKED","advice":"Try again.",` + suggested + `}}]`
	for path, fields := range map[string]string{"explain?key=k": explanation, "lookup?keys=k": explanation, "keys": suggested} {
		api := scriptedAPI{json: `{"brokers":[{"nodeId":1}],` + fields + `}`}
		cfg := console.Config{MaxKeys: 1, DefaultTimeout: time.Minute, MaxTimeout: time.Hour, Logger: slog.Default()}
		page := record(console.New(api, cfg), "/console/"+path)

		page.requireText(t, http.StatusOK, "Check the cluster's health", "Check with a timeout of 4 minutes")
		require.Len(t, page.findAll(`href="([^"]*partitions\?nodeIds=2)">List the broker`), 1, path)
	}
}

var (
	copiedText = regexp.MustCompile(`(?s)<pre.*?</pre>`)
	anyFlag    = regexp.MustCompile(`[ (](--[a-z-]+|-t )`)
)

// withoutCopies returns the page's HTML without the commands and the JSON that it offers for copying.
func (r reply) withoutCopies() string { return copiedText.ReplaceAllString(r.html, "") }

func (r reply) flagsInAdvice() []string {
	return anyFlag.FindAllString(reply{html: r.withoutCopies()}.text(), -1)
}

// paste submits the text in the lookup form, and returns the page that opens.
func (c client) paste(path, text string) reply {
	return c.press(c.get(path), "Check again", url.Values{"keys": {text}})
}

func TestPastedListBecomesItsNames(t *testing.T) {
	simulate(t, consoletest.StartWithNames, func(t *testing.T, c client) {
		const two = "orders\nmy group"
		for list, want := range map[string]string{
			`["orders","my group"]`:                                   two,
			"[\r\n  \"orders\",\r\n  \"my group\"\r\n]\r\n":           two,
			"{\n \"groups\": [\n  \"orders\",\n  \"my group\"\n ]\n}": two,
			`{"groups":["orders","my group"]}`:                        two,
			"---\ngroups:\n  - orders # old\n  - 'my group'":          two,
			"('orders', 'my group',)":                                 two,
			"{'orders',\n 'my group'}":                                two,
			"[\norders\nmy group\n]":                                  two,
			"- orders":                                                "orders",
			"groups: [orders]":                                        "orders",
			"[a[0],\nb]":                                              "a[0]\nb",
			"a, b,\napp-1\n-x\na[0]\ng:topicId:0\neu,us":              "a\nb\napp-1\n-x\na[0]\ng:topicId:0\neu,us",
		} {
			page := c.press(c.paste("lookup", list), "Look up the names separately", nil)
			require.Equal(t, []string{want}, c.formOf(page).fields["keys"], list)
			require.NotContains(t, page.text(), "looks like", list)
		}
	})
}

func TestPastedListCanBeSplitAfterTheLookupHasRejectedIt(t *testing.T) {
	simulateCluster(t, democluster.Scene("staging"), func(t *testing.T, c client) {
		const share = "orders:AAAAAAAAAAAAAAAAAAAAAQ:0"
		invalid := c.paste("lookup?keyType=SHARE", "[\n\""+share+"\"\n]")
		c.press(invalid, "Look up the names separately", nil).requireText(t, http.StatusOK, "is the coordinator for "+share)

		c = c.as(consoletest.Billing)
		denied := c.get(lookupOf("- billing-daily"))
		c.press(denied, "Look up the names separately", nil).requireText(t, http.StatusOK, "is the coordinator for billing-daily")
	})
}

func TestMissingKeyIsNotCalledATypoIfItMayHaveTheOtherType(t *testing.T) {
	requireAdvice := func(t *testing.T, page reply) {
		t.Helper()
		page.requireText(t, http.StatusOK, "not exist", "the right key type")
		require.NotContains(t, page.text(), "spelling")
	}
	simulate(t, consoletest.StartWithNames, func(t *testing.T, c client) {
		requireAdvice(t, c.get(lookupOf(append(democluster.Names(20), "ledger-1")...)))
		c.get(lookupOf("ordres")).requireText(t, http.StatusOK, "Did you mean orders?")
	})
	simulateCluster(t, democluster.Layout{Brokers: 3, TransactionalIDs: []string{"ledger-1"}}, func(t *testing.T, withPolicy client) {
		requireAdvice(t, withPolicy.get("explain?key=ledger-1"))
	})
}
