package test

import (
	"html"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var htmlTag = regexp.MustCompile(`<[^>]*>`)

// consoleText returns the text of a page of the web console, without HTML tags.
func (p *process) consoleText(t *testing.T, page string) string {
	t.Helper()
	resp, err := http.Get("http://" + p.addresses["REST"] + "/console/" + page)
	require.NoError(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	markup := strings.ReplaceAll(string(body), `<span class="port">`, "") // this tag is inside a word
	return strings.Join(strings.Fields(html.UnescapeString(htmlTag.ReplaceAllString(markup, " "))), " ")
}

// awaitPage waits until a page of the console contains the wanted text. It has to poll, because the brokers don't all
// learn of a change at the same time.
func (o operator) awaitPage(t *testing.T, p *process, page, want string) {
	t.Helper()
	var text string
	o.await(func() bool {
		text = p.consoleText(t, page)
		return strings.Contains(text, want)
	})
	require.Contains(t, text, want)
}
