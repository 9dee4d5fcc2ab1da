package browser

import (
	"fmt"
	"net/url"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

func TestSortingWithTheKeyboardKeepsTheFocusOnTheColumn(t *testing.T) {
	testenv.RequireFullRun(t)
	b := signedIn(t, "/console")
	for width, link := range map[int64]string{1280: ".by-groups a", 390: `.sorts [href*="groups"]`} {
		b.do(chromedp.EmulateViewport(width, 800))
		for _, cluster := range []string{"staging", "prod-us"} { // the page shows a long table later than a short one
			b.open("/console/brokers?cluster=" + cluster)
			b.await(complete)
			b.do(chromedp.Focus(chromedp.CSS(link)))

			for _, direction := range []string{"descending", "ascending"} {
				b.load(chromedp.KeyEvent("\r"))
				b.awaitFocus(link)
				b.requireInView(link)
				require.Equal(t, direction, eval[string](b, `document.querySelector(".by-groups").ariaSort`))
			}
		}
	}
}

// hardToTap is a script that lists the links of at most three characters that are smaller than the given number of
// pixels, or that overlap another link or a button.
const hardToTap = `((size) => {
  const targets = [...document.querySelectorAll("main a[href], main button")].filter((e) => e.checkVisibility());
  const boxes = new Map(targets.map((e) => [e, e.getBoundingClientRect()]));
  const overlap = (a, b) => a.left + 1 < b.right && b.left + 1 < a.right && a.top + 1 < b.bottom && b.top + 1 < a.bottom;
  const isSmall = (e) => Math.min(e.offsetWidth, e.offsetHeight) < size;
  const isCovered = (e) => targets.some((other) => other !== e && overlap(boxes.get(e), boxes.get(other)));
  const isShort = (e) => e.matches(".columns a") || e.textContent.trim().length <= 3;
  return targets.filter((e) => isShort(e) && (isSmall(e) || isCovered(e))).slice(0, 2)
    .map((e) => e.offsetWidth + "x" + e.offsetHeight + " " + e.outerHTML.slice(0, 150));
})(%d)`

func TestLinksOnSingleDigitsAreLargeEnoughToTap(t *testing.T) {
	testenv.RequireFullRun(t)
	b := signedIn(t, "/console")
	for _, path := range []string{
		"lookup?cluster=staging",
		"lookup?cluster=prod-us&keys=1&keys=2&" + url.Values{"keys": democluster.Names(40)}.Encode(), // enough for a chart of columns
		"explain?cluster=staging&key=orders",
		"brokers?cluster=staging",
		"brokers?cluster=prod-us",
		"partitions?cluster=staging&keyType=GROUP",
		"ok-to-stop?cluster=staging&nodeIds=2",
		"ok-to-stop?cluster=prod-us&nodeIds=1",
	} {
		b.open("/console/" + path)
		b.await(complete)
		for width, size := range map[int64]int{390: 44, 768: 24, 1280: 24} {
			b.do(chromedp.EmulateViewport(width, 800))
			assert.Empty(t, eval[[]string](b, fmt.Sprintf(hardToTap, size)), "%s at %d px", path, width)
		}
	}
}
