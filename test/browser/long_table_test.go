package browser

import (
	"testing"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

const tableShown = `document.querySelector("table")?.checkVisibility()`

func TestBrowserPaintsThePageBeforeItShowsALongTable(t *testing.T) {
	testenv.RequireFullRun(t)
	b := signedIn(t, "/console")
	call(b, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{
		Source: `firstFrameHasTable = new Promise((done) => requestAnimationFrame(() => done(!!` + tableShown + `)))`,
	})
	for range 5 {
		for _, name := range []string{"keys-30", "brokers-30", "stop-safe"} {
			b.open("/console/" + views[name])
			require.False(t, eval[bool](b, "firstFrameHasTable"), name)
			b.await(tableShown)
		}
	}
}

func TestLongTableScrollsToTheRightPlaceAfterAReloadOrAnAnchorLink(t *testing.T) {
	testenv.RequireFullRun(t)
	b := signedIn(t, "/console/"+views["keys-30"])
	b.await(tableShown)
	eval[bool](b, "scrollTo(0, 1000); old = true")
	call(b, page.Reload, page.ReloadParams{})
	b.await("!window.old && scrollY === 1000")

	b.open("/console/" + views["find"] + "#broker-3")
	b.await(`scrollY > 0 && document.querySelector("tr:target").checkVisibility()`)
}

func TestConsoleStillShowsALongTableIfItsJavaScriptFailsToLoad(t *testing.T) {
	testenv.RequireFullRun(t)
	b := signedIn(t, "/console")
	call(b, network.SetBlockedURLs, network.SetBlockedURLsParams{URLPatterns: []*network.BlockPattern{{URLPattern: b.root + "/console/console.js", Block: true}}})
	b.open("/console/" + views["keys-30"])
	require.Equal(t, "undefined", eval[string](b, "typeof copy"), "the script must not run")
	require.True(t, eval[bool](b, tableShown))
}
