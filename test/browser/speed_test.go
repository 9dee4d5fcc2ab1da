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
	call(b, runtime.Evaluate, runtime.EvaluateParams{Expression: script})
	select {
	case report := <-b.reports:
		require.NoError(b.t, json.Unmarshal([]byte(report), &times))
	case <-b.ctx.Done():
		b.t.Fatal("no page loaded after ", script)
	}
	return times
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

	visit := func(path string) loadTimes { return b.timed(fmt.Sprintf("location = %q", b.root+path)) }
	measure := func(name string, load func() loadTimes) {
		var first, whole []float64
		for range loads {
			visit("/console/lookup?cluster=prod-us")
			times := load()
			first, whole = append(first, times.First), append(whole, times.Whole)
		}
		slices.Sort(first)
		slices.Sort(whole)
		t.Logf("%s, medians: first paint %.0f ms, whole page %.0f ms", name, first[loads/2], whole[loads/2])
		assert.Less(t, first[0], 3*firstTarget, name)
		assert.Less(t, whole[0], 3*wholeTarget, name)
	}
	measure("a line of text", func() loadTimes { return visit("/nothing") })
	for _, name := range []string{"start", "find", "explain", "brokers", "stop-not-safe", "brokers-30", "stop-safe", "keys-30"} {
		measure(name, func() loadTimes { return visit("/console/" + views[name]) })
	}
	measure("keys-500", func() loadTimes { return visit("/console/keys?cluster=prod-us") })
	measure("find-500", func() loadTimes {
		eval[bool](b, fmt.Sprintf("keys.value = %q; new Promise((done) => requestAnimationFrame(() => requestIdleCallback(() => done(true))))",
			strings.Join(democluster.Names(500), "\n")))
		return b.timed("question.submit()")
	})
}
