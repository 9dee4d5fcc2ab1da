package console_test

import (
	"html"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/server"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// A client is an HTTP client for the console under test. It adds its headers to every request, and doesn't
// follow redirects.
type client struct {
	t         *testing.T
	site      *consoletest.Site
	header    http.Header
	transport http.RoundTripper
}

// startAsOnCall starts a console and returns a client that sends the token of the on-call user.
func startAsOnCall(t *testing.T, changes ...func(*server.Config)) client {
	return client{t: t, site: consoletest.Start(t, changes...), transport: http.DefaultTransport}.as(consoletest.OnCall)
}

// simulate starts a console in simulated time, and runs the test with a client of the on-call user. Use it for the start
// page and for unreachable clusters, where the console leaves out whatever it can't load within a short, fixed time.
func simulate(t *testing.T, start func(testing.TB, ...func(*server.Config)) *consoletest.Site, test func(*testing.T, client)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // a read from Kafka can outlive its call, so let it finish
		network := kafkatest.NewNetwork()
		site := start(t, func(cfg *server.Config) { cfg.Listen = network.Listen })
		transport := &http.Transport{DialContext: network.DialContext}
		defer transport.CloseIdleConnections()
		test(t, client{t: t, site: site, transport: transport}.as(consoletest.OnCall))
	})
}

func (c client) as(token string) client { return c.with("Authorization", "Bearer "+token) }

// with returns a copy of the client that sends the given header instead of its current headers.
func (c client) with(name, value string) client {
	c.header = http.Header{name: {value}}
	return c
}

type reply struct {
	status  int
	header  http.Header
	cookies []*http.Cookie
	html    string
}

func (c client) send(method, path, body string) *http.Response {
	c.t.Helper()
	if !strings.HasPrefix(path, "/") {
		path = "/console/" + path
	}
	req, err := http.NewRequestWithContext(c.t.Context(), method, c.site.URL+path, strings.NewReader(body))
	require.NoError(c.t, err)
	req.Header = c.header.Clone()
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := c.transport.RoundTrip(req)
	require.NoError(c.t, err)
	return resp
}

func (c client) do(method, path, body string) reply {
	c.t.Helper()
	resp := c.send(method, path, body)
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	require.NoError(c.t, err)
	require.NotContains(c.t, string(page), "Internal error", path)
	return reply{resp.StatusCode, resp.Header, resp.Cookies(), string(page)}
}

func (c client) get(path string) reply { return c.do(http.MethodGet, path, "") }

func (c client) post(path string, form url.Values) reply {
	return c.do(http.MethodPost, path, form.Encode())
}

var (
	inlineTag = regexp.MustCompile(`</?(span|bdi|b|a)\b[^>]*>`)
	anyTag    = regexp.MustCompile(`<[^>]*>`)
	waiting   = regexp.MustCompile(`<p class="waiting".*?</p>`) // the notice that a page shows while Kafka is slow
)

// text returns the text of the page without HTML tags, with single spaces between the words. It omits the notice that a
// page shows while it waits for Kafka.
func (r reply) text() string {
	page := waiting.ReplaceAllString(r.html, "")
	return strings.Join(strings.Fields(html.UnescapeString(anyTag.ReplaceAllString(inlineTag.ReplaceAllString(page, ""), " "))), " ")
}

// findAll returns the first capture group of each match of the pattern in the page's HTML.
func (r reply) findAll(pattern string) (found []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(r.html, -1) {
		found = append(found, html.UnescapeString(m[1]))
	}
	return found
}

// requireText checks the HTTP status, and that the page contains the texts in the given order. It skips the status check
// if the page has the notice that appears while Kafka is slow.
func (r reply) requireText(t *testing.T, status int, texts ...string) {
	t.Helper()
	rest := r.text()
	for _, text := range texts {
		_, after, ok := strings.Cut(rest, text)
		require.True(t, ok, "%q is not in: %.300s … %s", text, rest, rest[max(0, len(rest)-1200):])
		rest = after
	}
	if !strings.Contains(r.html, `class="waiting"`) { // a slow page sends its status before it knows the result
		require.Equal(t, status, r.status)
	}
}
