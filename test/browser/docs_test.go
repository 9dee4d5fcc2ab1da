package browser

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
)

func TestDocsPageAcceptsATokenWithOrWithoutItsScheme(t *testing.T) {
	b := newTabAt(t, consoletest.StartWithNames(t))
	for typed, status := range map[string]string{
		consoletest.OnCall:             "200",
		" " + consoletest.OnCall + " ": "200",
		"Bearer " + consoletest.OnCall: "200",
		"wrong":                        "401",
	} {
		b.open("/docs")
		b.do(click(".auth-wrapper .authorize"), chromedp.SendKeys(chromedp.CSS(".modal-ux input"), typed))
		b.do(click(".modal-ux .authorize"), click(".modal-ux .btn-done"))
		b.do(click(`[data-path="/v1/clusters"]`), click(".execute"))
		require.Equal(t, status, b.text(".live-responses-table tbody .response-col_status"), typed)
	}

	b.load(click("nav a"))
	require.Equal(t, b.root+"/console/lookup", eval[string](b, "location.href"))
	require.Contains(t, eval[string](b, "document.title"), "Sign in")
}
