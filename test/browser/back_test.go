package browser

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// recordRestores makes each page record its text at the moment that it returns from the back/forward cache.
func (b *tab) recordRestores() {
	call(b, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{
		Source: `addEventListener("pageshow", (event) => {
		  if (event.persisted) {
		    sessionStorage.restored = JSON.stringify([...JSON.parse(sessionStorage.restored ?? "[]"), document.body.textContent]);
		  }
		})`,
	})
}

// restored returns the texts that [tab.recordRestores] has recorded.
func (b *tab) restored() []string {
	return eval[[]string](b, `JSON.parse(sessionStorage.restored ?? "[]")`)
}

// travel moves through the tab's history, and waits for a fully loaded page whose headline starts with the given text.
func (b *tab) travel(direction, headline string) {
	b.t.Helper()
	b.leave(`window.left = true; history.` + direction + `()`)
	b.await(`!window.left && document.readyState === "complete" && document.querySelector("h1").textContent.startsWith("` + headline + `")`)
}

// onBothOrigins runs a test on a secure origin, and on an insecure one, where browsers ignore Clear-Site-Data.
func onBothOrigins(t *testing.T, test func(*testing.T, *tab)) {
	for _, host := range []string{"127.0.0.1", insecureHost} {
		t.Run(host, func(t *testing.T) {
			b := newTab(t)
			b.root = strings.Replace(b.root, "127.0.0.1", host, 1)
			b.recordRestores()
			b.open("/console/keys?cluster=staging")
			require.Equal(t, host != insecureHost, eval[bool](b, "isSecureContext"))
			b.signIn(consoletest.OnCall)
			test(t, b)
		})
	}
}

func TestBackAfterSignOutShowsNoNames(t *testing.T) {
	onBothOrigins(t, func(t *testing.T, b *tab) {
		require.Contains(t, b.text("main"), "billing-daily")
		b.follow("header .account button", "Sign in")
		b.travel("back", "Sign in")
		require.NotContains(t, eval[string](b, "document.documentElement.outerHTML"), "billing-daily")
		require.Empty(t, strings.Join(b.restored(), ""))
	})
}

func TestBackAfterSignOutDoesNotShowALongList(t *testing.T) {
	onBothOrigins(t, func(t *testing.T, b *tab) {
		b.find500()
		b.await(complete)
		b.load(click(".key a"))
		b.follow("header .account button", "Sign in")
		for range 2 {
			b.travel("back", "Sign in")
		}
		require.Contains(t, run(b, chromedp.Location()), "resend=true")
		require.NotContains(t, eval[string](b, "document.documentElement.outerHTML"), "billing-daily")
		require.Empty(t, strings.Join(b.restored(), ""))
	})
}

func TestBackChecksAgainAndResetsTheForm(t *testing.T) {
	var lagging atomic.Bool
	layout := democluster.Scene("staging")
	layout.Alter = func(_ int32, resp kafkawire.Response) {
		if metadata, ok := resp.(*kafkawire.MetadataResponse); ok && lagging.Load() {
			keepOnlyLeadersInSync(metadata)
		}
	}
	b := newTabAt(t, consoletest.StartScenes(t, map[string]democluster.Layout{"staging": layout}))
	b.recordRestores()
	b.open("/console")
	b.signIn(consoletest.OnCall)
	b.open("/console/ok-to-stop?nodeIds=2")
	require.Equal(t, "SAFE to stop broker 2", b.text("h1"))

	b.do(click(`[value="3"]`))
	b.follow("#question button", "NOT SAFE to stop brokers 2 and 3")
	lagging.Store(true)
	b.travel("back", "NOT SAFE to stop broker 2")
	require.Equal(t, []string{"2"}, b.ticked())

	b.follow("nav [href*=keys]", "20 groups in staging")
	lagging.Store(false)
	b.travel("back", "SAFE to stop broker 2")
	require.NotEmpty(t, b.restored(), "the browser must use its back/forward cache, or this test proves nothing")
	require.Empty(t, strings.Join(b.restored(), ""))
}

func keepOnlyLeadersInSync(metadata *kafkawire.MetadataResponse) {
	for i, topic := range metadata.Topics {
		metadata.Topics[i].Partitions = nil
		for _, partition := range topic.Partitions {
			partition.ISR = []int32{partition.Leader}
			metadata.Topics[i].Partitions = append(metadata.Topics[i].Partitions, partition)
		}
	}
}

func TestHistoryStaysIntactAroundALongList(t *testing.T) {
	b := signedIn(t, "/console")
	b.find500()
	b.await(complete)
	headline := b.text("h1")
	keys := eval[string](b, `document.querySelector("#keys").value`)
	b.follow("nav [href*=brokers]", "29 of 30 brokers are up, and broker 14 is down")

	b.travel("back", headline)
	require.Equal(t, keys, eval[string](b, `document.querySelector("#keys").value`))
	b.travel("go", headline) // reloads
	b.travel("back", "Cluster")
	b.travel("forward", headline)
	b.travel("forward", "29 of 30 brokers are up, and broker 14 is down")
}

func TestBackReturnsToALongListAfterAJumpWithinIt(t *testing.T) {
	b := signedIn(t, "/console")
	b.find500()
	b.await(complete)
	headline := b.text("h1")
	b.do(click(".chart [href]"))
	b.await(`location.hash !== "" && history.state !== null`)
	b.load(click("tr:target .key a"))
	b.travel("back", headline)
}

func TestBackLoadsThePageAgainWithoutJavaScript(t *testing.T) {
	onBothOrigins(t, func(t *testing.T, b *tab) {
		call(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
		b.follow("header .account button", "Sign in")
		b.open("/console/keys?cluster=staging&contains=billing")
		b.signIn(consoletest.OnCall)
		b.follow("header .account button", "Sign in")
		b.travel("back", "Sign in")

		b.open("/console/brokers?cluster=staging")
		b.signIn(consoletest.OnCall)
		b.follow(`.stops [href$="nodeIds=2"]`, "SAFE to stop broker 2")
		b.do(click(`[value="3"]`))
		b.follow("#question button", "NOT SAFE to stop brokers 2 and 3")
		b.travel("back", "SAFE to stop broker 2")
		require.Equal(t, []string{"2"}, b.ticked())
	})
}
