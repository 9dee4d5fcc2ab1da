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
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
)

// stopwatch is a script that reports a page's [loadTimes] to Go. To measure when the page is complete, it waits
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

// A timedScreen is a page whose speed the benchmark measures. Before each load, it opens a page with an empty lookup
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

	screens := []timedScreen{at("line-of-text", "/nothing")}
	for _, name := range []string{"start", "find", "explain", "brokers", "stop-not-safe", "brokers-30", "stop-safe", "keys-30", "keys-500"} {
		screens = append(screens, at(name, "/console/"+views[name]))
	}

	return append(screens, timedScreen{"find-500", submit500Keys})
}

// BenchmarkConsoleScreens reports the median load times of the console's pages. The targets are 100 ms for the first
// paint, and 300 ms for the whole page.
func BenchmarkConsoleScreens(b *testing.B) {
	const loads = 7
	tab := signedIn(b, "/console")
	call(tab, runtime.AddBinding, runtime.AddBindingParams{Name: "report"})
	call(tab, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: stopwatch})
	// Turn off these DevTools domains, because they slow down every page, and a user's browser doesn't run them.
	call(tab, css.Disable, cdp.Empty{})
	call(tab, dom.Disable, cdp.Empty{})
	call(tab, network.Disable, cdp.Empty{})

	// Load each screen once per round, so that its loads are spread over the whole benchmark. Otherwise, a few busy seconds,
	// such as those in which Chromium finishes starting, could slow down all loads of one screen.
	screens := tab.timedScreens()
	samples := map[string][]float64{} // by the name of the metric
	for b.Loop() {
		for range loads {
			for _, screen := range screens {
				tab.timedVisit("/console/lookup?cluster=prod-us")
				times := screen.load()
				first, whole := screen.name+"/first-paint-ms", screen.name+"/whole-page-ms"
				samples[first] = append(samples[first], times.First)
				samples[whole] = append(samples[whole], times.Whole)
			}
		}
	}

	for metric, times := range samples {
		slices.Sort(times)
		b.ReportMetric(times[len(times)/2], metric)
	}
}
