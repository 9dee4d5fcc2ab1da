package server

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

func TestDocsPageLoadsAllItsAssetsFromThisServer(t *testing.T) {
	r := start(t, &fakeService{}, func(c *Config) { c.Console = false })
	page := r.do(t, "GET", "/docs", "")
	require.Equal(t, 200, page.status)
	require.Contains(t, page.header.Get("Content-Type"), "text/html")
	require.Contains(t, page.header.Get("Content-Security-Policy"), "script-src 'self'")
	require.NotContains(t, string(page.body), "://", "the page must not refer to another site")

	names := regexp.MustCompile(`(?:src|href)="([^"]+)"`).FindAllSubmatch(page.body, -1)
	require.Len(t, names, 5)
	for _, name := range names {
		got := r.do(t, "GET", "/"+string(name[1]), "", "Accept-Encoding", "gzip")
		require.Equal(t, 200, got.status, "%s", name[1])
		plain := r.do(t, "GET", "/"+string(name[1]), "", "Accept-Encoding", "identity")
		require.Empty(t, plain.header.Get("Content-Encoding"))
		if got.header.Get("Content-Encoding") == "gzip" {
			unpacked, err := gzip.NewReader(bytes.NewReader(got.body))
			require.NoError(t, err)
			text, err := io.ReadAll(unpacked)
			require.NoError(t, err)
			require.Equal(t, len(text), len(plain.body))
		}
	}
	script := r.do(t, "GET", "/docs/swagger-ui-bundle.js", "")
	require.True(t, strings.Contains(string(script.body), "SwaggerUIBundle"))
	require.Equal(t, 404, r.do(t, "GET", "/docs/other.js", "").status)
	require.Equal(t, 405, r.do(t, "POST", "/docs", "").status)
}

func TestDocsPageLinksToTheConsoleOnlyIfItIsOn(t *testing.T) {
	for _, isOn := range []bool{true, false} {
		r := start(t, &fakeService{}, func(c *Config) { c.Console = isOn })
		page := string(r.do(t, "GET", "/docs", "").body)
		require.Equal(t, isOn, strings.Contains(page, `href="console/lookup"`))
	}
}

func TestDocsPageSaysWhereTheTokenGoesOnlyIfOneIsNeeded(t *testing.T) {
	tokens := testenv.File(t, "tokens", "ci:0123456789abcdef0123456789abcdef")
	for _, tokenFile := range []string{tokens, ""} {
		for _, hasConsole := range []bool{true, false} {
			r := start(t, &fakeService{}, func(c *Config) {
				c.Auth.TokenFile = tokenFile
				c.Console = hasConsole
			})
			page := string(r.do(t, "GET", "/docs", "").body)
			needsToken := tokenFile != ""
			require.Equal(t, needsToken, strings.Contains(page, "Enter it under <b>Authorize</b>"))
			require.Equal(t, needsToken && hasConsole, strings.Contains(page, "Signing in to the console doesn't apply"))
		}
	}
}

func TestDocsCanBeDisabled(t *testing.T) {
	r := start(t, &fakeService{}, func(c *Config) { c.Docs = false })
	for _, path := range []string{"/docs", "/docs/start.js", "/openapi.json"} {
		require.Equal(t, 404, r.do(t, "GET", path, "").status, path)
	}
}

// Anyone can request the API documentation without a token, so requests must be cheap. The server decompresses a gzipped
// page once, and writes the same slice for every later request.
func TestStaticPagesAreDecompressedOnlyOnce(t *testing.T) {
	packed := 0
	for path, write := range docsPages() {
		var first, second lastWrite
		for _, w := range []*lastWrite{&first, &second} {
			w.header = http.Header{}
			write(w, httptest.NewRequest(http.MethodGet, path, http.NoBody))
		}
		require.NotEmpty(t, first.text, path)
		require.Same(t, &first.text[0], &second.text[0], path)
		if first.header.Get("Vary") != "" {
			packed++
		}
	}
	require.Positive(t, packed)
}

// lastWrite is an http.ResponseWriter that keeps the slice from the last Write call, without copying it.
type lastWrite struct {
	header http.Header
	text   []byte
}

func (w *lastWrite) Header() http.Header { return w.header }
func (w *lastWrite) WriteHeader(int)     {}

func (w *lastWrite) Write(p []byte) (int, error) {
	w.text = p
	return len(p), nil
}

func TestDocsURLWithATrailingSlashRedirects(t *testing.T) {
	r := start(t, &fakeService{})
	got := r.do(t, "GET", "/docs/", "")
	require.Equal(t, 308, got.status)
	require.Equal(t, "../docs", got.header.Get("Location"))
}
