package browser

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
)

func TestConsoleNavigationWorksWithAndWithoutJavaScript(t *testing.T) {
	for _, script := range []bool{true, false} {
		t.Run(fmt.Sprint("script=", script), func(t *testing.T) {
			b := newTab(t)
			call(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: !script})
			b.open("/")
			b.signIn(consoletest.OnCall)
			require.Empty(t, eval[string](b, "document.cookie"))

			b.follow(`nav [href*=brokers]`, "All 3 brokers are up, but 1 coordinator partition is failing")
			b.follow(`.stops [href$="nodeIds=2"]`, "NOT SAFE to stop broker 2")
			require.Equal(t, script, eval[bool](b, `document.querySelector(".command button").checkVisibility()`))
			b.follow(`#question button`, "NOT SAFE to stop broker 2")
			b.follow(`.checked button`, "NOT SAFE to stop broker 2")
			b.do(click(`[value="3"]`))
			b.follow(`#question button`, "NOT SAFE to stop brokers 2 and 3")
			b.follow(`.answer .links a`, "2,386 groups in 50 partitions")
			b.follow(`.pager button`, "2,386 groups in 50 partitions")
			require.Equal(t, "Page 2 of 5, sorted by name.", b.text(".cause"))
			b.load(fill("#partitions", "43,"), click(`#question button`))
			b.follow(`.key [href*="key=billing-daily&"]`, "billing-daily cannot commit")

			b.do(click(".clusters summary"))
			b.follow(`.clusters [value*=outage]`, "billing-daily has no coordinator")
			b.do(click(".box summary"))
			require.Contains(t, b.text(".box details"), "before you start a replacement")
			b.follow(`nav [href*=lookup]`, "Cluster coordsvc-demo is not healthy, because broker 2 is down")
			b.do(fill("#keys", "orders\n\nbilling-daily\norders\n"))
			b.follow(`#question button`, "1 of 2 groups has no known coordinator, and 1 does not exist")
			require.Equal(t, b.root+"/console/lookup?cluster=outage&keyType=GROUP&keys=orders&keys=billing-daily#answer", run(b, chromedp.Location()))
			require.Zero(t, eval[int](b, "scrollY"), "the top bar must stay visible")
			if !script {
				b.do(click(".copies summary"))
				require.Equal(t, "coordsvc explain orders billing-daily --cluster outage --strict --server "+b.root, b.text(".copies pre"))
			}

			b.do(click(".clusters summary"))
			b.follow(`.clusters [value*=gone]`, "No broker in gone is responding")
			b.follow(`.links [value*=staging]`, "1 of 2 groups does not exist")
			b.follow(`header .account button`, "Sign in")
		})
	}
}

func signedIn(t testing.TB, path string) *tab {
	b := newTab(t)
	b.open(path)
	b.signIn(consoletest.OnCall)
	return b
}

func TestConsoleLookupCanBeDoneWithOnlyTheKeyboard(t *testing.T) {
	b := signedIn(t, "/console")
	for _, want := range []string{"Skip to the answer", "Cluster", "Overview", "Brokers", "Partitions", "Keys", "Sign out", "API", "keys"} {
		b.do(chromedp.KeyEvent(kb.Tab))
		require.Contains(t, eval[string](b, "document.activeElement.id || document.activeElement.innerText"), want)
		require.Equal(t, "solid", eval[string](b, "getComputedStyle(document.activeElement).outlineStyle"))
	}
	b.do(chromedp.KeyEvent("a\rb\r\ra"))
	require.Equal(t, "2 of 500", b.text("#limit"))
	b.load(chromedp.KeyEvent(kb.Enter, chromedp.KeyModifiers(kb.ModifierCtrl)))
	run(b, chromedp.Poll[bool](`document.activeElement.id === "answer"`))

	eval[bool](b, `!!(navigator.clipboard.writeText = async (text) => { window.clipped = text; })`)
	b.do(chromedp.KeyEvent(kb.Tab + kb.Tab + kb.Enter))
	require.Equal(t, "coordsvc explain a b --cluster prod-eu --strict --server "+b.root, run(b, chromedp.Poll[string]("window.clipped")))
	eval[bool](b, "delete Navigator.prototype.clipboard") // browsers offer no clipboard API on pages without TLS
	b.do(chromedp.KeyEvent(kb.Tab + kb.Enter))
	require.Contains(t, run(b, chromedp.Poll[string]("String(getSelection())")), "Bearer $TOKEN")
}

func TestQueryFormIsCollapsedOnAPhone(t *testing.T) {
	b := signedIn(t, "/console/ok-to-stop?cluster=prod-us&nodeIds=2")
	b.do(chromedp.EmulateViewport(390, 800), chromedp.WaitNotVisible(chromedp.CSS("#question")), click(".change summary"))
	b.follow(".racks button", "NOT SAFE\nto stop 10 brokers")
}

func TestConsoleShowsALoadingMessageUntilASlowResultArrives(t *testing.T) {
	b := signedIn(t, "/console")
	b.site.Slow.Lock()
	answer := sync.OnceFunc(b.site.Slow.Unlock)
	defer answer()
	call(b, page.Navigate, page.NavigateParams{URL: b.root + "/console/explain?cluster=staging&key=billing-daily"})
	b.await(`document.querySelector(".waiting")?.checkVisibility()`)
	answer()
	b.await(`document.title === "Broker 2 is the coordinator for billing-daily · staging" && !document.querySelector(".waiting").checkVisibility()`)
}

func TestLookupFormKeepsItsPositionOnAPhoneWhenResultsLoad(t *testing.T) {
	b := signedIn(t, "/console")
	b.do(chromedp.EmulateViewport(390, 800))
	b.site.Hung.Lock()
	answer := sync.OnceFunc(b.site.Hung.Unlock)
	defer answer()
	call(b, page.Navigate, page.NavigateParams{URL: b.root + "/console/lookup?cluster=staging"})
	b.await(`document.querySelector(".waiting")?.checkVisibility()`)
	const place = `document.querySelector("#keys").getBoundingClientRect().top`
	eval[bool](b, `document.querySelector(".change").open = true`)
	eval[string](b, `document.querySelector("#keys").value = "orders"`)
	before := eval[float64](b, place)
	answer()
	b.await(`document.querySelector(".tiles")?.checkVisibility()`)
	require.InDelta(t, before, eval[float64](b, place), 0)

	b.do(click(".change summary"))
	require.Less(t, eval[float64](b, `document.querySelector("h1").getBoundingClientRect().top`), 200.0, "the result must be near the top of the page")
	b.do(click(".change summary"))
	b.follow("#question button", "orders does not exist")
}

// await waits until a JavaScript expression is true. It ignores errors, so it also works while a page is loading.
func (b *tab) await(condition string) {
	b.t.Helper()
	require.Eventually(b.t, func() bool {
		holds, _ := chromedp.Run(b.ctx, chromedp.Evaluate[bool](condition))
		return holds
	}, time.Minute, 10*time.Millisecond, condition)
}

// A lookup of 500 keys is too long for a URL, but the browser's Back button must still return to its results.
func TestBackButtonReturnsToTheResultsOfALookupOf500Keys(t *testing.T) {
	b := signedIn(t, "/console")
	b.find500()
	b.await(complete)
	b.load(click(".key a"))
	b.leave("history.back()")
	b.await(`document.querySelectorAll(".key").length === 500`)
}
