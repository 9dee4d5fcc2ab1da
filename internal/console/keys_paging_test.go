package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/democluster"
)

func numberedNames(format string, count int) (names []string) {
	for n := range count {
		names = append(names, fmt.Sprintf(format, n))
	}
	return names
}

func (r reply) listedKeys() []string { return r.findAll(`class="key">.*?<bdi>(.*?)<`) }

// turn clicks a paging control, which must be both above and below the table.
func (c client) turn(page reply, text string) reply {
	c.t.Helper()
	changes := page.findAll(`value="([^"]*)">` + text)
	require.Len(c.t, changes, 2, text)
	require.Equal(c.t, changes[0], changes[1])
	return c.press(page, text, nil)
}

func TestKeysHaveNumberedPagesOfTheRequestedSize(t *testing.T) {
	names := numberedNames("group-%02d", 44)
	simulateCluster(t, democluster.Layout{Brokers: 3, Groups: names}, func(t *testing.T, c client) {
		page := c.get("keys?pageSize=10")
		require.NotContains(t, page.text(), "Previous page")
		for i, want := range slices.Collect(slices.Chunk(names, 10)) {
			if i > 0 {
				page = c.turn(page, "Next page")
			}
			page.requireText(t, http.StatusOK, "44 groups", fmt.Sprintf("Page %d of 5", i+1))
			require.Equal(t, want, page.listedKeys())
		}
		require.NotContains(t, page.text(), "Next page")
		require.Equal(t, names[:10], c.turn(page, "First page").listedKeys())

		c.get("keys?pageSize=11&page=9").requireText(t, http.StatusOK, "Page 4 of 4")
		require.NotContains(t, c.get("keys?pageSize=44").text(), "Page 1")
	})
}

func TestKeysHavePageNumbersBeyondTheLargestResponseOfTheAPI(t *testing.T) {
	names := numberedNames("group-%05d", 10_600)
	simulateCluster(t, democluster.Layout{Brokers: 3, Groups: names}, func(t *testing.T, c client) {
		page := c.turn(c.get("keys?page=20"), "Next page")
		page.requireText(t, http.StatusOK, "Page 21 of 22")
		require.Equal(t, names[10_000:10_500], page.listedKeys())
		require.Equal(t, names[9_500:10_000], c.turn(page, "Previous page").listedKeys())
		require.Equal(t, names[10_500:], c.turn(c.get("keys"), "Last page").listedKeys())
	})
}

func TestPagesOfKeysCountOnlyWhatThePolicyShows(t *testing.T) {
	visible := numberedNames("billing-%02d", 25)
	layout := democluster.Layout{Brokers: 3, Groups: slices.Concat(numberedNames("audit-%02d", 30), visible, numberedNames("orders-%02d", 30))}
	simulateCluster(t, layout, func(t *testing.T, c client) {
		c = c.as(consoletest.Billing)
		first := c.get("keys?pageSize=10")
		first.requireText(t, http.StatusOK, "Page 1 of 3")
		require.Equal(t, visible[:10], first.listedKeys())
		require.Equal(t, visible[20:], c.turn(first, "Last page").listedKeys())
	})
}

func TestCopiesOfKeysSayWhetherTheyGiveOnePageOrAll(t *testing.T) {
	names := numberedNames("group-%02d", 44)
	simulateCluster(t, democluster.Layout{Brokers: 3, Groups: names}, func(t *testing.T, c client) {
		const labels = `Copy as </span>([^<]*)`
		require.Equal(t, []string{"coordsvc keys", "curl", "JSON"}, c.get("keys").findAll(labels))

		page := c.get("keys?pageSize=10&page=2")
		require.Equal(t, []string{"coordsvc keys (all pages)", "curl (this page)", "JSON (this page)"}, page.findAll(labels))
		require.Equal(t, names[10:20], page.findAll(`"key":"(.*?)"`))

		curl := page.findAll(`</summary><pre[^>]*>(curl [^<]*)`)[0]
		_, path, _ := strings.Cut(strings.TrimSuffix(curl, "'"), c.site.URL)
		require.Equal(t, names[10:20], c.get(path).findAll(`"key":\s*"(.*?)"`))
	})
}

func TestPagesOfKeysStayFullIfLongNamesShortenTheResponses(t *testing.T) {
	names := numberedNames("%03d"+strings.Repeat("x", 30_000), 250)
	simulateCluster(t, democluster.Layout{Brokers: 3, Groups: names}, func(t *testing.T, c client) {
		first := c.get("keys?pageSize=200")
		require.Len(t, first.listedKeys(), 200)
		require.Equal(t, []string{"coordsvc keys (all pages)"}, first.findAll(`Copy as </span>([^<]*)`), "no single call returns this page")
		require.Len(t, c.turn(first, "Next page").listedKeys(), 50)
	})
}

func TestEditedSearchOfKeysStartsAtItsFirstPage(t *testing.T) {
	layout := democluster.Layout{Brokers: 3, Groups: numberedNames("group-%02d", 90), TransactionalIDs: numberedNames("id-%02d", 90)}
	simulateCluster(t, layout, func(t *testing.T, c client) {
		third := c.get("keys?pageSize=2&page=3")
		for _, edit := range []url.Values{
			{"contains": {"-1"}}, {"keyType": {"TRANSACTION"}}, {"states": {"Stable"}}, {"active": {"true"}},
			{"nodeIds": {"2"}}, {"partitions": {"1,2,3,4,5,6,7,8,9,10"}},
		} {
			for _, control := range []string{"Next page", "Previous page", "Last page", "Check again"} {
				require.Contains(t, c.press(third, control, edit).text(), "Page 1 of", "%s after %v", control, edit)
			}
		}

		token := c.get("/v1/keys?pageSize=2").findAll(`"nextPageToken":\s*"(.*?)"`)[0]
		afterToken := c.get("keys?pageSize=2&pageToken=" + url.QueryEscape(token))
		require.Equal(t, []string{"group-04", "group-05"}, c.turn(afterToken, "Next page").listedKeys())
		require.Equal(t, []string{"group-10", "group-11"}, c.press(afterToken, "Next page", url.Values{"contains": {"-1"}}).listedKeys())

		// The form spells this search differently from the URL, which is not an edit.
		unedited := c.get("keys?pageSize=2&page=2&node_ids=3,1,3&states=Stable,Empty&active=1&contains=GROUP&keyType=group")
		next := c.turn(unedited, "Next page")
		next.requireText(t, http.StatusOK, "Page 3 of")
		require.Len(t, c.formOf(next).fields["shownSearch"], 1)
	})
}
