package browser

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

// firstPaint waits for the first paint with content, and wholePage for the end of the load, too.
// Both return milliseconds since the navigation began.
const (
	firstPaint = `new Promise((done) => new PerformanceObserver((list) => list.getEntriesByName("first-contentful-paint")
		.forEach((entry) => done(entry.startTime))).observe({type: "paint", buffered: true}))`
	wholePage = firstPaint + `.then((paint) => Math.max(paint, performance.getEntriesByType("navigation")[0].loadEventStart))`
)

// TestSpeed prints the figures of docs/console.md. The machine may be busy, so it fails only if the
// fastest load takes five times its target.
func TestSpeed(t *testing.T) {
	b := signedIn(t, "/console")
	measure := func(name, metric string, target float64, load func()) {
		var times []float64
		for range 15 {
			eval[bool](b, "new Promise((done) => requestIdleCallback(() => done(true)))") // the last page is finished
			load()
			times = append(times, eval[float64](b, metric))
		}
		slices.Sort(times)
		t.Logf("%s: median %.0f ms, target %.0f ms", name, times[len(times)/2], target)
		assert.Less(t, times[0], 5*target, name)
	}
	measure("first paint of a line of text", firstPaint, 100, func() { b.open("/nothing") })
	for _, name := range []string{"start", "find", "explain", "brokers", "brokers-30", "stop-not-safe", "keys-30"} {
		measure("first paint of "+name, firstPaint, 100, func() { b.open("/console/" + views[name]) })
	}
	measure("500 keys", wholePage, 300, func() { b.find500() })
}
