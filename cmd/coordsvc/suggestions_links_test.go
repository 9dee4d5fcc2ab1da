package main

import (
	"html"
	"io"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// firstPages are the console pages whose links the test follows in every trouble.
var firstPages = []string{
	"lookup?", "lookup?keys=orders%0Abilling-daily%0Aunknown", "explain?key=billing-daily", "explain?key=orders&keyType=TRANSACTION",
	"keys?nodeIds=2", "partitions?", "brokers?", "ok-to-stop?nodeIds=2",
}

var (
	linkOnPage    = regexp.MustCompile(`<a [^>]*href="([^"#:]+)"`) // an address with a colon leads to the manual
	controlOnPage = regexp.MustCompile(`name="changes" value="([^"]*)"`)
	suggestedLine = regexp.MustCompile(`<p class="cause links">.*</p>`)
)

func TestEveryLinkOfTheConsoleLeadsToAnAnswer(t *testing.T) {
	t.Parallel()

	inEveryNthTrouble(t, 5, func(t *testing.T, _ string, s *advisingService) {
		seen := map[string]bool{}
		for _, path := range firstPages {
			from, err := url.Parse(s.url + "/console/" + path + "&cluster=eu&timeout=2s")
			require.NoError(t, err)
			_, page := s.network.get(t, from.String())

			for _, to := range targetsIn(t, from, page) {
				// A table has a link for each row, so follow only one link for each screen and set of parameters.
				kind := to.Path + strings.Join(slices.Sorted(maps.Keys(to.Query())), ",") + to.Query().Get("changes")
				if seen[kind] {
					continue
				}
				seen[kind] = true
				code, next := s.open(t, to)
				require.NotContains(t, []int{http.StatusNotFound, http.StatusInternalServerError}, code, "%s links to %s", from, to)
				require.NotContains(t, textOfPage(next), "The request is not valid", "%s links to %s", from, to)
			}

			for _, to := range targetsIn(t, from, suggestedLine.FindString(page)) {
				require.Equal(t, "eu", to.Query().Get("cluster"), "%s suggests %s", from, to)
				code, next := s.open(t, to)
				isAnswer := strings.Contains(next, "Checked at") || code >= http.StatusInternalServerError
				require.True(t, isAnswer, "%s suggests %s, which says: %s", from, to, textOfPage(next))
			}
		}
		require.NotEmpty(t, seen)
	})
}

// open follows a link. If the address has a control's changes, it submits them with the page's form instead.
func (s *advisingService) open(t *testing.T, to *url.URL) (code int, page string) {
	if !to.Query().Has("changes") {
		return s.network.get(t, to.String())
	}

	form := strings.NewReader(to.RawQuery)
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.url+to.Path, form)
	require.NoError(t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := s.network.httpClient().Do(req)
	require.NoError(t, err)
	defer resp.Body.Close()

	body, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return resp.StatusCode, string(body)
}

// targetsIn returns the addresses that the links and the controls in a part of a page lead to.
func targetsIn(t *testing.T, page *url.URL, part string) (all []*url.URL) {
	var references []string
	for _, link := range linkOnPage.FindAllStringSubmatch(part, -1) {
		references = append(references, html.UnescapeString(link[1]))
	}
	for _, control := range controlOnPage.FindAllStringSubmatch(part, -1) {
		references = append(references, "?"+page.RawQuery+"&changes="+url.QueryEscape(html.UnescapeString(control[1])))
	}

	for _, reference := range references {
		to, err := page.Parse(reference)
		require.NoError(t, err)
		all = append(all, to)
	}
	return all
}
