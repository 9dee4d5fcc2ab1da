package browser

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

func TestDocsPageAcceptsATokenWithOrWithoutItsScheme(t *testing.T) {
	testenv.RequireFullRun(t)
	b := newTabAt(t, consoletest.StartWithNames(t))
	// Swagger UI moves and replaces its elements while it renders, so use each one in a single step.
	element := func(selector, expression string) string {
		b.await("!!document.querySelector('" + selector + "')")
		return eval[string](b, "String(document.querySelector('"+selector+"')."+expression+")")
	}
	press := func(selector string) { element(selector, "click()") }

	for typed, status := range map[string]string{
		consoletest.OnCall:             "200",
		" " + consoletest.OnCall + " ": "200",
		"Bearer " + consoletest.OnCall: "200",
		"wrong":                        "401",
	} {
		b.open("/docs")
		press(".auth-wrapper .authorize")
		element(".modal-ux input", "focus()")
		b.do(chromedp.KeyEvent(typed))
		press(".modal-ux .authorize")
		b.await(`document.querySelector(".modal-ux").textContent.includes("Authorized")`)
		press(".modal-ux .btn-done")
		press(`[data-path="/v1/clusters"]`)
		// The button does nothing until Swagger UI has resolved the operation, which replaces $ref with an example.
		b.await(`document.querySelector(".responses-table .example")?.textContent.includes("clusters")`)
		press(".execute")
		require.Equal(t, status, element(".live-responses-table tbody .response-col_status", "textContent"), typed)
	}

	b.leave(`document.querySelector("nav a").click()`)
	b.await(`document.title.startsWith("Sign in")`)
	require.Equal(t, b.root+"/console/lookup", eval[string](b, "location.href"))
}
