package browser

import (
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/democluster"
)

// ticked returns the values of the form's selected checkboxes and radio buttons.
func (b *tab) ticked() []string {
	return eval[[]string](b, `[...document.querySelectorAll("#question :checked")].map((box) => box.value)`)
}

func (b *tab) typed(name string) string {
	return eval[string](b, `document.querySelector("[name=`+name+`]").value`)
}

func (b *tab) endSession() { call(b, network.ClearBrowserCookies, cdp.Empty{}) }

func TestStopFormKeepsARackUntilItIsRemoved(t *testing.T) {
	b := signedIn(t, "/console/ok-to-stop?cluster=staging&racks=a")
	b.do(click(`[value="3"]`))
	b.follow("#question button", "NOT SAFE to stop brokers 1 and 3")
	require.Contains(t, b.text(".options"), "Including all of rack a")
	b.look("options-rack")
	b.follow(".options button", "SAFE to stop broker 3")
}

func TestBrokersPageShowsAnExceptionAndItsLinksKeepIt(t *testing.T) {
	b := newTabAt(t, consoletest.StartScenes(t, map[string]democluster.Layout{"scratch": democluster.Scene("scratch")}))
	b.open("/console/brokers?ignoreTopics=scratch")
	b.signIn(consoletest.OnCall)
	const brokerTwo = `.stops [href$="nodeIds=2"]`
	require.Contains(t, b.text(brokerTwo), "Safe, ignoring topic scratch")
	b.look("options-brokers")

	b.follow("nav [href*=keys]", "20 groups in scratch")
	b.follow("#question button", "20 groups in scratch")
	b.follow("nav [href*=brokers]", "All 3 brokers are up")
	b.follow(brokerTwo, "SAFE to stop broker 2, with exceptions")
	require.Equal(t, "scratch", b.typed("ignoreTopics"))
	b.follow(".options button", "NOT SAFE to stop broker 2")

	require.Contains(t, b.text(".boxes"), `add an exception for topic "scratch"`)
	b.look("advice-topic")
	b.follow(".exception button", "SAFE to stop broker 2, with exceptions")
	b.do(fill("[name=ignoreTopics]", " "))
	b.follow("#question button", "NOT SAFE to stop broker 2")
}

func TestStartPageOffersALinkAndFieldsForAnException(t *testing.T) {
	b := signedIn(t, "/console/lookup?cluster=prod-us")
	require.Equal(t, "Check again, ignoring broker 14", b.text(".exception button"))
	b.look("advice-broker")
	b.load(click(".exception button"))
	require.Contains(t, b.text(".options"), "Ignoring broker 14")
	b.look("options-start")

	b.load(fill("[name=ignoreBrokers]", "14, x"), click(".exceptions button"))
	require.Equal(t, `"x" is not a valid number`, b.text("h1"))
	require.Equal(t, "14, x", b.typed("ignoreBrokers"))
	b.look("options-mistake")
	b.load(fill("[name=ignoreBrokers]", " "), click(".exceptions button"))
	require.Equal(t, b.root+"/console/lookup?cluster=prod-us&keyType=GROUP#answer", run(b, chromedp.Location()))
}

func TestKeysFormKeepsEveryFieldAfterAMistake(t *testing.T) {
	b := signedIn(t, "/console/keys?cluster=staging")
	b.do(click(`[value=TRANSACTION]`), click(`[value="2"]`), fill("#contains", "bill"), fill("#states", "Ongoing"), fill("#partitions", "4-9"))
	b.follow("#question button", `"4-9" is not a valid number`)
	requireKept := func() {
		t.Helper()
		require.Equal(t, []string{"TRANSACTION", "2"}, b.ticked())
		require.Equal(t, []string{"bill", "Ongoing", "4-9"}, []string{b.typed("contains"), b.typed("states"), b.typed("partitions")})
	}
	requireKept()

	b.follow("nav [href*=brokers]", "All 3 brokers are up")
	b.travel("back", `\"4-9\" is not a valid number`)
	requireKept()
}

func TestFormsSurviveASignIn(t *testing.T) {
	b := signedIn(t, "/console/ok-to-stop?cluster=staging&racks=a")
	b.endSession()
	b.do(click(`[value="3"]`))
	b.follow("#question button", "Sign in")
	b.signIn("wrong")
	b.signIn(consoletest.OnCall)
	require.Equal(t, "NOT SAFE to stop brokers 1 and 3", b.text("h1"))

	keys := strings.Join(democluster.Names(500), "\n")
	b.open("/console/lookup?cluster=prod-eu")
	b.endSession()
	b.do(fill("#keys", keys))
	b.follow("#question button", "Sign in")
	b.signIn(consoletest.OnCall)
	require.Equal(t, keys, b.typed("keys"))
	require.Equal(t, 500, eval[int](b, `document.querySelectorAll(".key").length`))
	require.NotContains(t, eval[string](b, "document.documentElement.outerHTML + JSON.stringify(history.state)"), consoletest.OnCall)

	b.open("/console/lookup?cluster=prod-eu&resend=true&timeout=9s")
	require.Equal(t, "This link doesn't contain the question", b.text("h1"))
	b.look("resend")
}

func TestLongListFollowsTheUserToAnotherCluster(t *testing.T) {
	b := signedIn(t, "/console")
	b.find500()
	keys := b.typed("keys")
	b.do(click(".clusters summary"))
	b.look("clusters-long")
	b.load(click(".clusters [value*=staging]"))
	require.Equal(t, "staging", b.text(".clusters b"))
	require.Equal(t, keys, b.typed("keys"))

	b.load(fill("#keys", "orders"), chromedp.Focus(chromedp.CSS("[value=GROUP]")), chromedp.KeyEvent(kb.Enter))
	require.Equal(t, "staging", b.text(".clusters b"))
}
