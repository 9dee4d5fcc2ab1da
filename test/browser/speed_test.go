package browser

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/css"
	"github.com/chromedp/cdproto/dom"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
)

// stopwatch is a script that reports a page's [loadTimes] to the test. To measure when the page is complete, it waits
// until the page has loaded, adds one more element, and takes that element's paint time. The element needs the attribute
// "elementtiming", so that the browser reports this time.
const stopwatch = `(async () => {
  const when = (type, name) => new Promise((done) => new PerformanceObserver((list) => list.getEntriesByName(name)
    .forEach((entry) => done(entry.startTime))).observe({type}));
  const first = when("paint", "first-contentful-paint"), whole = when("element", "text-paint");
  do await new Promise(requestAnimationFrame);
  while (document.readyState === "loading" || document.querySelector("#evidence[hidden]"));
  document.body.insertAdjacentHTML("beforeend", "<p elementtiming=whole>.</p>");
  Object.assign(document.body.lastChild.style, {position: "absolute", top: 0});
  const times = JSON.stringify({first: await first, whole: await whole});
  requestIdleCallback(() => requestIdleCallback(() => report(times)));
})()`

// loadTimes says when a page was first painted and when it was complete, in milliseconds since the navigation began.
type loadTimes struct{ First, Whole float64 }

// timed runs a script that navigates to another page, and returns that page's load times.
func (b *tab) timed(script string) (times loadTimes) {
	b.leave(script)
	select {
	case report := <-b.reports:
		require.NoError(b.t, json.Unmarshal([]byte(report), &times))
	case <-b.ctx.Done():
		b.t.Fatal("no page loaded after ", script)
	}
	return times
}

func (b *tab) timedVisit(path string) loadTimes {
	return b.timed(fmt.Sprintf("location = %q", b.root+path))
}

// A timedScreen is a page whose speed the test measures. Before each load, the test opens a page with an empty lookup
// form, which the screen "find-500" fills in and submits.
type timedScreen struct {
	name string
	load func() loadTimes
}

// timedScreens returns the pages to measure. The first is just a line of text, which shows how much time the browser needs
// for any page.
//
// The screens "start", "brokers" and "stop-not-safe" show a cluster with lagging replicas. Their times include a pause of
// at least 100 ms, after which coordsvc checks whether those replicas have caught up.
func (b *tab) timedScreens() []timedScreen {
	at := func(name, path string) timedScreen {
		return timedScreen{name, func() loadTimes { return b.timedVisit(path) }}
	}
	submit500Keys := func() loadTimes {
		eval[bool](b, fmt.Sprintf("keys.value = %q; new Promise((done) => requestAnimationFrame(() => requestIdleCallback(() => done(true))))",
			strings.Join(democluster.Names(500), "\n")))
		return b.timed("question.submit()")
	}

	screens := []timedScreen{at("a line of text", "/nothing")}
	for _, name := range []string{"start", "find", "explain", "brokers", "stop-not-safe", "brokers-30", "stop-safe", "keys-30"} {
		screens = append(screens, at(name, "/console/"+views[name]))
	}

	return append(screens, at("keys-500", "/console/keys?cluster=prod-us"), timedScreen{"find-500", submit500Keys})
}

// The test prints how long the console's pages take to load. The machine may be busy, so the test fails only if even the
// fastest load of a page takes three times as long as the target.
func TestConsoleScreensLoadQuickly(t *testing.T) {
	const firstTarget, wholeTarget, loads = 100.0, 300.0, 7
	b := signedIn(t, "/console")
	call(b, runtime.AddBinding, runtime.AddBindingParams{Name: "report"})
	call(b, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: stopwatch})
	// Turn off these DevTools domains, because they slow down every page, and a user's browser doesn't run them.
	call(b, css.Disable, cdp.Empty{})
	call(b, dom.Disable, cdp.Empty{})
	call(b, network.Disable, cdp.Empty{})

	// Load each screen once per round, so that its loads are spread over the whole test. Otherwise, a few busy seconds, such
	// as those in which Chromium finishes starting, could slow down all loads of one screen.
	screens := b.timedScreens()
	first, whole := map[string][]float64{}, map[string][]float64{}
	for range loads {
		for _, screen := range screens {
			b.timedVisit("/console/lookup?cluster=prod-us")
			times := screen.load()
			first[screen.name] = append(first[screen.name], times.First)
			whole[screen.name] = append(whole[screen.name], times.Whole)
		}
	}

	for _, screen := range screens {
		first, whole := first[screen.name], whole[screen.name]
		slices.Sort(first)
		slices.Sort(whole)
		t.Logf("%s, medians: first paint %.0f ms (fastest %.0f), whole page %.0f ms (fastest %.0f)",
			screen.name, first[loads/2], first[0], whole[loads/2], whole[0])
		assert.Less(t, first[0], 3*firstTarget, screen.name)
		assert.Less(t, whole[0], 3*wholeTarget, screen.name)
	}
}
