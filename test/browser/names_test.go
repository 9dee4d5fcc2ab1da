package browser

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/democluster"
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
		b.follow(".notices button", "All 3 groups have a coordinator")
	}

	b.paste("my group\neu,us", "Both groups have a coordinator")
	require.False(t, eval[bool](b, `!!document.querySelector(".notices")`))

	b.paste("“orders”\nmy group\norders payments\nledger-1", "3 of 4 groups do not exist")
	require.Contains(t, b.text(".notices"), "Your text looks like a list")
	b.look("names-notes")
	b.press("Look up the names separately", "1 of 4 groups does not exist")
	require.Equal(t, "orders\nmy group\npayments\nledger-1", b.typed("keys"))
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

func TestNamesAreLookedUpSeparately(t *testing.T) {
	b := newTabWithNames(t)
	b.paste(`"my group" "orders"`, `"my group" "orders" does not exist`)
	require.Regexp(t, `^"my group" "orders" looks like a list`, b.text(".notices"))
	b.press("Look up the names separately", "Both groups have a coordinator")
	require.Equal(t, "my group\norders", b.typed("keys"))

	b.open("/console/lookup?keys=orders+payments")
	b.load(fill("#keys", "my group\norders payments\ncheckout"), clickOn("Look up the names separately"))
	require.Equal(t, "my group\norders\npayments\ncheckout", b.typed("keys"), "the lines that the user has added remain")

	names := democluster.Names(200)
	for _, path := range []string{"lookup", "explain"} {
		b.open("/console/" + path)
		b.load(fill("#keys", strings.Join(names, " ")), click("#question button"))
		b.load(clickOn("Look up the names separately"))
		require.Equal(t, strings.Join(names, "\n"), b.typed("keys"), path)
	}
}

func TestListGetsItsNoteWhileItsCoordinatorIsDown(t *testing.T) {
	b := signedIn(t, "/console")
	list := listWithoutCoordinator(t)
	for _, path := range []string{"lookup?keys=", "explain?key="} {
		b.open("/console/" + path + url.QueryEscape(list) + "&cluster=outage")
		require.Equal(t, list+" has no coordinator", b.text("h1"))
		require.Contains(t, b.text(".notices"), "looks like a list")
	}
}

// listWithoutCoordinator returns two names on one line, which as one key belong to the partition that has no leader in the
// cluster "outage".
func listWithoutCoordinator(t *testing.T) string {
	t.Helper()
	for _, name := range democluster.Names(500) {
		var hash int32
		for _, r := range "orders " + name {
			hash = 31*hash + r
		}
		if hash%50 == 43 {
			return "orders " + name
		}
	}
	require.Fail(t, "no list belongs to partition 43")
	return ""
}

func TestExplainLeadsToOverviewWithSeveralLines(t *testing.T) {
	b := newTabWithNames(t)
	b.open("/console/explain")
	b.do(fill("#keys", strings.Repeat("orders\n", 2)))
	b.load(click("#question button"))
	require.Contains(t, run(b, chromedp.Location()), "/explain?")

	b.paste("orders\npayments", "Both groups have a coordinator")
	require.Contains(t, run(b, chromedp.Location()), "/lookup?")

	names := strings.Join(democluster.Names(501), "\n")
	b.open("/console/explain")
	b.paste(names+"\n"+names, "Remove 1 line")
	require.Equal(t, "501 of 500", b.text("#limit"))
}

func TestEnterThatConfirmsAnInputMethodDoesNotSubmit(t *testing.T) {
	b := newTabWithNames(t)
	b.open("/console/explain")
	const submits = `(() => {
	  let submitted = false;
	  document.forms.question.onsubmit = () => { submitted = true; return false; };
	  document.getElementById("keys").dispatchEvent(new KeyboardEvent("keydown", { key: "Enter", bubbles: true, %s }));
	  return submitted;
	})()`
	for event, want := range map[string]bool{"isComposing: true": false, "keyCode: 229": false, "keyCode: 13": true} {
		require.Equal(t, want, eval[bool](b, fmt.Sprintf(submits, event)), event)
	}
}
