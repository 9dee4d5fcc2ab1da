package browser

import (
	"net/url"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
)

func newTabWithNames(t *testing.T) *tab {
	b := newTabAt(t, consoletest.StartWithNames(t))
	b.open("/console")
	b.signIn(consoletest.OnCall)
	return b
}

func (b *tab) paste(keys, headline string) {
	b.t.Helper()
	b.do(fill("#keys", keys))
	b.follow("#question button", headline)
}

func TestListOnOneLineGetsANoteButARealGroupDoesNot(t *testing.T) {
	b := newTabWithNames(t)
	for _, separator := range []string{" ", ",", ", ", ";", "\t", "\u00a0", " | "} {
		b.load(fill("#keys", "orders"+separator+"payments"+separator+"shipping"), click("#question button"))
		require.Regexp(t, `^"orders.+payments.+shipping" looks like a list`, b.text(".notices"))
		b.follow(".notices a", "All 3 groups have a coordinator")
	}

	b.paste("my group\neu,us", "Both groups have a coordinator")
	require.False(t, eval[bool](b, `!!document.querySelector(".notices")`))

	b.paste("“orders”\nmy group\norders payments\nledger-1", "3 of 4 groups do not exist")
	require.Contains(t, b.text(".notices"), `"“orders”" has quotes`)
	require.Contains(t, b.text(".notices"), `"orders payments" looks like a list`)
	b.look("names-notes")
}

// cutNames is a script that lists the names that reach beyond the window, or beyond their table cell.
const cutNames = `[...document.querySelectorAll(".answer bdi")].filter((e) => e.checkVisibility() &&
  e.getBoundingClientRect().right > Math.min(innerWidth, e.closest("th, td, .answer").getBoundingClientRect().right) + 1).map((e) => e.textContent)`

func TestLongNamesWrapInsteadOfBeingCut(t *testing.T) {
	b := newTabWithNames(t)
	names := consoletest.LongNames
	unbroken := names[2]
	for view, c := range map[string]struct {
		path  string
		shows []string
	}{
		"start":   {"lookup", names},
		"keys":    {"keys", names},
		"find":    {"lookup?" + url.Values{"keys": names}.Encode(), names},
		"explain": {"explain?key=" + unbroken, names[2:]},
		"typo":    {"explain?key=" + names[0] + "s", []string{"Explain " + names[0]}},
		"note":    {"lookup?keys=orders&keys=%22" + unbroken + "%22&keys=" + unbroken + "s", names[2:]},
	} {
		b.open("/console/" + c.path)
		b.look("names-" + view)
		for _, width := range []int64{390, 768} {
			b.do(chromedp.EmulateViewport(width, 800))
			assert.Empty(t, eval[[]string](b, cutNames), "%s at %d px", view, width)
			for _, name := range c.shows {
				assert.Contains(t, b.text(".answer"), name, view)
			}
		}
	}
}
