package browser

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

func TestSortingWithTheKeyboardKeepsTheFocusOnTheColumn(t *testing.T) {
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
