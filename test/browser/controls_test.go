package browser

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/democluster"
)

// clickOn clicks the button with the given text or label.
func clickOn(label string) action {
	return chromedp.Click(chromedp.Search(fmt.Sprintf(`(//button[normalize-space()=%[1]q or @aria-label=%[1]q])[1]`, label)))
}

func (b *tab) press(label, headline string) {
	b.t.Helper()
	b.load(clickOn(label))
	require.Equal(b.t, headline, b.text("h1"))
}

func (b *tab) awaitFocus(selector string) {
	b.t.Helper()
	b.await("document.activeElement.matches(`" + selector + "`)")
}

// requireInView checks that the window shows the whole of an element.
func (b *tab) requireInView(selector string) {
	b.t.Helper()
	const script = `((e, box = e.getBoundingClientRect()) => e.checkVisibility() &&
	  box.top >= -1 && box.left >= 0 && box.bottom <= innerHeight + 1 && box.right <= innerWidth)(document.querySelector(%q))`
	require.True(b.t, eval[bool](b, fmt.Sprintf(script, selector)), "%s at %s", selector, run(b, chromedp.Location()))
}

func TestEveryControlKeepsWhatTheUserHasTyped(t *testing.T) {
	b := signedIn(t, "/console")
	screens := []struct{ path, field, text string }{
		{"lookup?cluster=prod-us&ignoreQuorum=true", "ignoreTopics", "scratch-*"},
		{"lookup?cluster=staging&keys=orders", "keys", "payments"},
		{"explain?cluster=staging&key=orders", "key", "payments"},
		{"ok-to-stop?cluster=prod-us&nodeIds=13&ignoreQuorum=true", "ignoreTopics", "scratch-*"},
		{"keys?cluster=prod-eu&page=3", "contains", "e"},
	}
	for _, c := range sample(screens, 2) {
		path := "/console/" + c.path + "&timeout=20s"
		b.open(path)
		b.await(complete)
		const controls = `document.querySelectorAll("main [name=changes]")`
		count := eval[int](b, controls+".length")
		require.GreaterOrEqual(t, count, 2, path)

		for i := range count {
			b.open(path)
			b.do(fill("[name="+c.field+"]", c.text))
			label := eval[string](b, fmt.Sprintf("%s[%d].ariaLabel ?? %[1]s[%[2]d].textContent", controls, i))
			b.load(clickOn(label))
			require.Equal(t, c.text, b.typed(c.field), "%s on %s", label, path)
			b.awaitFocus("#answer")
		}
	}
}

func TestCheckAgainDoesNotBringBackAClearedException(t *testing.T) {
	b := newTabAt(t, consoletest.StartScenes(t, map[string]democluster.Layout{"scratch": democluster.Scene("scratch")}))
	b.open("/console")
	b.signIn(consoletest.OnCall)
	for _, script := range []bool{true, false} {
		call(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: !script})
		b.open("/console/ok-to-stop?nodeIds=2&ignoreTopics=scratch")
		b.do(fill("[name=ignoreTopics]", " "))
		b.press("Check again", "NOT SAFE to stop broker 2")

		b.open("/console/lookup?ignoreTopics=scratch")
		b.load(fill("[name=ignoreTopics]", " "), clickOn("Check again"))
		require.NotContains(t, b.text(".answer"), "Ignoring")
	}
}

func TestCheckAgainRepeatsTheQuestionOnEveryScreen(t *testing.T) {
	b := signedIn(t, "/console")
	for _, path := range []string{
		"lookup?cluster=staging&nodeIds=1,2", "lookup?cluster=staging&keys=a&keys=b", "explain?cluster=staging&key=orders",
		"brokers?cluster=staging&sort=-rack&ignoreTopics=x", "ok-to-stop?cluster=staging&racks=a", "partitions?cluster=staging&keyType=GROUP&nodeIds=2",
		"keys?cluster=staging&pageSize=5&page=2", "explain?cluster=staging&key=a%00b", "lookup?cluster=staging&keys=a%0Ab&keys=%20&keys=%00",
	} {
		b.open("/console/" + path)
		shown := func() []string { return b.visibleTexts("h1, .options, .pager b, tbody th") }
		b.await(complete)
		before := shown()
		b.load(clickOn("Check again"))
		b.await(complete)
		require.Equal(t, before, shown(), path)
		b.awaitFocus("#answer")
	}
}

func TestMistakeIsShownAtItsField(t *testing.T) {
	b := signedIn(t, "/console")
	mistakes := []struct{ path, field, text, message string }{
		{"keys?", "partitions", "abc", `"abc" is not a valid number. Enter whole numbers, separated by commas.`},
		{"keys?", "partitions", "50", "__consumer_offsets has no partition 50; it has partitions 0 to 49."},
		{"keys?", "states", "abc", `"abc" is not a state of groups; use Assigning,`},
		{"lookup?", "keys", strings.Join(democluster.Names(501), "\n"), "Remove 1 line. This page accepts at most 500 keys."},
		{"lookup?ignoreQuorum=true&", "ignoreBrokers", "x", `"x" is not a valid number.`},
		{"explain?keyType=SHARE&", "key", "orders", `"orders" is not valid.`},
		{"ok-to-stop?ignoreQuorum=true&", "hosts", "nowhere", "nowhere"},
		{"ok-to-stop?ignoreQuorum=true&", "hosts", "99", "99"},
		{"ok-to-stop?nodeIds=1&ignoreQuorum=true&", "hosts", "99", "no broker 99"},
		{"ok-to-stop?nodeIds=1&ignoreQuorum=true&", "ignoreTopics", "a/b", "a/b"},
	}
	for i, c := range sample(mistakes, 3) {
		for _, width := range []int64{390, 1280} {
			b.do(chromedp.EmulateViewport(width, 800))
			b.open("/console/" + c.path + "cluster=staging")
			eval[bool](b, `!!document.querySelector(".change")?.setAttribute("open", "")`)
			field := "[name=" + c.field + "]"
			b.load(fill(field, c.text), click("#question button"))

			b.awaitFocus(field + "[aria-invalid=true][aria-describedby=mistake]")
			require.Contains(t, b.text("#mistake"), c.message)
			b.requireInView("#mistake")
			b.requireInView(field)
		}
		b.look(fmt.Sprint("mistake-", i))
	}
}

func TestMistakeIsInViewOnAPhoneWithoutJavaScript(t *testing.T) {
	b := signedIn(t, "/console/keys?cluster=staging&partitions=abc")
	call(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	b.do(chromedp.EmulateViewport(390, 800))
	b.open("/console/keys?cluster=staging&partitions=abc")
	b.requireInView(".cause")
}

func TestSecondClickOnAColumnReversesTheOrder(t *testing.T) {
	b := signedIn(t, "/console/brokers?cluster=prod-us")
	b.await(complete)
	columns := []string{"groups", "broker", "rack", "state", "release", "transactions", "verdict"}
	for _, column := range sample(columns, 3) {
		sortBy := func() (direction string, brokers []string) {
			b.load(click(".by-" + column + " a"))
			b.await(complete)
			return eval[string](b, `document.querySelector(".by-`+column+`").ariaSort`), b.visibleTexts(".brokers tbody th b")
		}
		firstDirection, first := sortBy()
		secondDirection, second := sortBy()
		require.ElementsMatch(t, []string{"ascending", "descending"}, []string{firstDirection, secondDirection}, column)
		slices.Reverse(second)
		require.Len(t, first, 30)
		require.Equal(t, first, second, column)
		_, third := sortBy()
		require.Equal(t, first, third, column)
	}
}

func TestCheckAgainMovesTheFocusToTheAnswerForALongList(t *testing.T) {
	b := signedIn(t, "/console/lookup?cluster=prod-eu")
	b.load(fill("#keys", strings.Join(democluster.Names(300), "\n")), click("#question button"))
	b.load(clickOn("Check again"))
	require.Contains(t, b.text(".checked"), "too long to fit in a URL")
	b.awaitFocus("#answer")
}
