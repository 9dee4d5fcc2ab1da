package browser

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
)

var (
	pictures = flag.String("pictures", "", "directory for a picture of every screen")
	only     = flag.String("views", "", "check only the views whose name begins with this text")
)

// faults is a script that lists a page's layout and accessibility problems, such as low contrast or missing labels.
const faults = `(() => {
  const all = (selector) => [...document.querySelectorAll(selector)].filter((e) => e.checkVisibility() && !e.matches(".skip"));
  const light = (color) => color.match(/[\d.]+/g).slice(0, 3).map((v) => v / 255)
    .reduce((sum, v, i) => sum + [0.2126, 0.7152, 0.0722][i] * (v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4), 0.05);
  const behind = (e, color = getComputedStyle(e).backgroundColor) => color.startsWith("rgba") ? behind(e.parentElement) : color;
  const faint = (e, ratio = light(getComputedStyle(e).color) / light(behind(e))) => Math.max(ratio, 1 / ratio) < 4.5;
  const columns = (row) => [...row.cells].filter((e) => e.checkVisibility()).map((e) => e.cellIndex).join();
  const lines = (node, from, to, range = new Range()) => {
    range.setStart(node, from);
    range.setEnd(node, to);
    return new Set([...range.getClientRects()].filter((r) => r.width).map((r) => Math.round(r.top))).size;
  };
  const texts = (e) => [...e.childNodes].filter((n) => n.nodeType === Node.TEXT_NODE);
  const breaksPort = (n) => [...n.data.matchAll(/.:\d{4,5}\b/g)].some((m) => lines(n, m.index, m.index + m[0].length) > 1);
  const squeezed = (n) => n.length < 500 && lines(n, 0, n.length) > 1 + n.length / 10;
  return Object.entries({
    "breaks inside the port": all("main :not(pre, pre *, svg, svg *)").filter((e) => texts(e).some(breaksPort)),
    "a few letters per line": all(".key bdi").filter((e) => texts(e).some(squeezed)),
    "sticks out of its cell": all("td, th").filter((e) => !e.matches(".load") && e.scrollWidth > e.clientWidth + 1),
    "scrolls sideways": all("html").filter((e) => e.scrollWidth > e.clientWidth),
    "low contrast": all("body :not(svg, svg *)").filter((e) => e.textContent.trim() && faint(e)),
    "no label": all("input:not([type=hidden]), textarea").filter((e) => !e.labels.length),
    "no text": all("a, button, summary, th, h1, h2").filter((e) => !e.textContent.trim()),
    "under the wrong head": all("tbody tr:not(.why)").filter((e) => !["", columns(e)].includes(columns(e.closest("table").rows[0]))),
    "under the diagram": all(".flow h2").filter((e) => e.scrollHeight > e.clientHeight),
    "heads above cards": all("thead").filter(() => innerWidth < 500),
    "read aloud": all("svg").filter((e) => !e.closest("[aria-hidden]")),
    "too small to touch": all("a[href]:not(.manual), button, summary, .choice").filter((e) => innerWidth < 500 && e.offsetHeight < 44),
  }).flatMap(([fault, list]) => list.slice(0, 3).map((e) => fault + ": " + e.outerHTML.slice(0, 150)));
})()`

// look checks the current page for layout and accessibility problems at several widths, in light and in dark mode. With
// -pictures, it also saves screenshots.
func (b *tab) look(name string) {
	b.await(complete)
	for _, width := range []int64{320, 390, 768, 1000, 1280} {
		for _, scheme := range schemesAt(width) {
			call(b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
			b.do(chromedp.EmulateViewport(width, 800))
			view := fmt.Sprintf("%s-%d-%s", name, width, scheme)
			assert.Empty(b.t, eval[[]string](b, faults), view)
			if *pictures != "" {
				b.do(chromedp.EmulateViewport(width, min(1600, eval[int64](b, "document.body.offsetHeight"))))
				require.NoError(b.t, os.MkdirAll(*pictures, 0o700))
				require.NoError(b.t, os.WriteFile(filepath.Join(*pictures, view+".png"), run(b, chromedp.CaptureScreenshot()), 0o600))
			}
		}
	}
}

// schemesAt returns the color schemes to check at a width. The scheme changes only the colors, so outside the full run,
// the narrowest and the widest page stand for the others in dark mode.
func schemesAt(width int64) []string {
	switch {
	case testenv.InFullRun(), *pictures != "", width == 1280:
		return []string{"dark", "light"}
	case width == 320:
		return []string{"dark"}
	default:
		return []string{"light"}
	}
}

var views = map[string]string{
	"start":         "lookup",
	"start-outage":  "lookup?cluster=outage",
	"start-healthy": "lookup?cluster=staging",
	"start-30":      "lookup?cluster=prod-us",
	"start-lagging": "lookup?cluster=healing",
	"start-crash":   "lookup?cluster=crashed",
	"start-ignored": "lookup?cluster=retired&ignoreBrokers=4",
	"start-hidden":  "lookup?cluster=hidden",
	"find": "lookup?cluster=outage&keys=" + strings.ReplaceAll("orders payments billing-daily billing-invoices billing-export billing-ledger "+
		"checkout fraud-mailer invoices-archive audit-trail shipping-labels returns-export orders-projector", " ", "&keys="),
	"find-empty":        "lookup?cluster=empty&keys=a&keys=b",
	"find-invalid":      "lookup?cluster=staging&keyType=SHARE&keys=a&keys=b",
	"explain":           "explain?cluster=staging&key=orders",
	"explain-down":      "explain?cluster=outage&key=billing-daily",
	"explain-crash":     "explain?cluster=crashed&key=billing-daily",
	"explain-denied":    "explain?cluster=prod-us&key=audit-trail",
	"explain-long":      "explain?cluster=staging&key=%E2%80%AE" + strings.Repeat("W", 32_000),
	"brokers":           "brokers?cluster=prod-eu",
	"brokers-30":        "brokers?cluster=prod-us",
	"brokers-down":      "brokers?cluster=outage",
	"brokers-crash":     "brokers?cluster=crashed",
	"brokers-empty":     "brokers?cluster=empty",
	"brokers-hidden":    "brokers?cluster=hidden",
	"partitions":        "partitions?cluster=staging",
	"partitions-30":     "partitions?cluster=prod-us&keyType=TRANSACTION",
	"partitions-down":   "partitions?cluster=outage&keyType=GROUP",
	"partitions-hidden": "partitions?cluster=hidden",
	"stop-not-safe":     "ok-to-stop?cluster=prod-eu&nodeIds=2",
	"stop-safe":         "ok-to-stop?cluster=prod-us&nodeIds=1,4,7",
	"stop-accepted":     "ok-to-stop?cluster=prod-eu&nodeIds=2&ignoreTopics=__*,orders",
	"stop-needless":     "ok-to-stop?cluster=staging&nodeIds=2&ignoreTopics=orders",
	"stop-wait":         "ok-to-stop?cluster=retired&nodeIds=2&ignoreTopics=scratch-*",
	"stop-unknown":      "ok-to-stop?cluster=hidden&nodeIds=2",
	"stop-all":          "ok-to-stop?cluster=outage&nodeIds=1,3",
	"stop-outage":       "ok-to-stop?cluster=outage&nodeIds=3",
	"stop-empty":        "ok-to-stop?cluster=empty&nodeIds=2",
	"keys":              "keys?cluster=staging",
	"keys-30":           "keys?cluster=prod-us&nodeIds=2",
	"keys-500":          "keys?cluster=prod-us",
	"keys-page-3":       "keys?cluster=prod-eu&pageSize=10&page=3",
	"keys-empty":        "keys?cluster=empty",
	"unreachable":       "lookup?cluster=gone",
	"which-cluster":     "ok-to-stop?nodeIds=2",
}

func TestConsoleScreensPassLayoutAndAccessibilityChecks(t *testing.T) {
	b := newTab(t)
	b.open("/console/lookup?cluster=prod-eu&keys=orders&keys=billing-daily")
	b.look("sign-in")
	b.signIn(consoletest.Billing)
	b.look("denied")
	b.signIn(consoletest.OnCall)
	b.lookAtAll(views)
	b.find500(slices.Concat(consoletest.Hostile, strings.Fields("audit-trail audit-batch audit-export audit-feed audit-relay audit-sync"))...)
	require.Equal(t, 500, eval[int](b, `document.querySelectorAll(".key").length`))
	require.Equal(t, 1, eval[int](b, "document.scripts.length"))
	b.look("find-500")
}

func TestWebConsolePassesLayoutAndAccessibilityChecksDuringKafkaOutages(t *testing.T) {
	b := newTabAt(t, consoletest.StartOutages(t))
	b.open("/console")
	b.signIn(consoletest.OnCall)
	outages := map[string]string{"explain-two-down": "explain?cluster=two-down&key=billing-daily"}
	outages["stop-no-quorum"] = "ok-to-stop?cluster=two-down&nodeIds=1"
	outages["partitions-two-down"] = "partitions?cluster=two-down&keyType=GROUP"
	outages["partitions-large"] = "partitions?cluster=large-outage&keyType=GROUP"
	outages["stop-large"] = "ok-to-stop?cluster=large-outage&nodeIds=13"
	outages["keys-large"] = "keys?cluster=large&pageSize=10"
	for _, cluster := range []string{"two-down", "cut-off", "behind", "large", "large-outage"} {
		outages["start-"+cluster] = "lookup?cluster=" + cluster
		outages["brokers-"+cluster] = "brokers?cluster=" + cluster
	}
	b.lookAtAll(outages)
}

func TestConsolePassesLayoutChecksWithLongAddressesAndGroupNames(t *testing.T) {
	const group = "connect-cluster-production-eu-west-1-jdbc-sink-customers-v2-consumer-group"
	layout := democluster.Scene("staging")
	layout.OddGroups = []kafkawire.ListedGroup{
		{ID: group, ProtocolType: "consumer", Type: "classic", State: "CompletingRebalance"},
		{ID: "CustomerNotificationDispatcherService", ProtocolType: "consumer", Type: "classic", State: "PreparingRebalance"},
	}
	// The cluster's name is part of each broker's address.
	b := newTabAt(t, consoletest.StartScenes(t, map[string]democluster.Layout{"brokers.messaging.euwest1.svc.cluster.internal": layout}))
	b.open("/console")
	b.signIn(consoletest.OnCall)
	b.lookAtAll(map[string]string{
		"start-long-names":   "lookup",
		"find-long-names":    "lookup?keys=orders&keys=" + group,
		"explain-long-names": "explain?key=" + group,
		"brokers-long-names": "brokers",
		"stop-long-names":    "ok-to-stop?nodeIds=1,2",
		"keys-long-names":    "keys",
	})
}

// sample is like [testenv.Sample], but returns all cases if the user has asked for pictures or for certain views.
func sample[T any](cases []T, n int) []T {
	if *pictures != "" || *only != "" {
		return cases
	}
	return testenv.Sample(cases, n)
}

// lookAtAll checks the pages with [tab.look]. They share one style sheet, so outside the full run, a sample stands for them.
func (b *tab) lookAtAll(paths map[string]string) {
	isLeftOut := func(name string) bool { return !strings.HasPrefix(name, *only) }
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(paths)), isLeftOut)
	for _, name := range sample(names, 4) {
		b.open("/console/" + paths[name])
		b.look(name)
	}
}

func (b *tab) find500(first ...string) {
	keys := slices.Concat(first, democluster.Names(500))
	b.open("/console/lookup?cluster=prod-us")
	b.load(fill("#keys", strings.Join(keys[:500], "\n")), click("#question button"))
}
