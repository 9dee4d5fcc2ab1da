package console_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
)

func TestLookupLinksToTheKeyThatTheUserMayHaveMeant(t *testing.T) {
	long := strings.Repeat("x", 5000)
	layout := democluster.Layout{Brokers: 3, Groups: []string{"orders", "payments", long}, TransactionalIDs: []string{"ledger"}}
	simulateCluster(t, layout, func(t *testing.T, c client) {
		follow := func(page reply, text string) reply {
			links := page.findAll(`<a href="([^"]*)">` + text + `</a>`)
			require.Len(t, links, 1, text)
			return c.get(links[0])
		}

		page := follow(c.get("lookup?keys=ordres"), "Look up orders instead")
		page.requireText(t, http.StatusOK, "is the coordinator for orders")

		page = follow(c.get("lookup?keyType=TRANSACTION&keys=ledgre"), "Look up ledger instead")
		page.requireText(t, http.StatusOK, "is the coordinator for ledger")

		page = follow(c.get("lookup?keys=ordres&keys=paymnets&keys=Orders&keys=a"), "Look up orders instead")
		require.Equal(t, "orders\npaymnets\na", c.formOf(page).fields.Get("keys"))

		tooLongForALink := c.post("lookup", url.Values{"keys": {"ordres\n" + long}})
		follow(tooLongForALink, "Explain orders").requireText(t, http.StatusOK, "is the coordinator for orders")

		require.NotContains(t, c.get("lookup?keys=zzzzzz").text(), "instead")
	})
}
