package browser

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/server"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

const signOut = "header .account button"

func (b *tab) requireSignOutAtTheTop() {
	b.t.Helper()
	for _, width := range []int64{320, 390, 768, 1280} {
		b.do(chromedp.EmulateViewport(width, 150))
		b.requireInView(signOut)
	}
	b.do(chromedp.EmulateViewport(1280, 800))
}

func TestSignOutIsAtTheTopOfEveryPage(t *testing.T) {
	b := signedIn(t, "/console")
	for _, path := range []string{
		"lookup", "lookup?cluster=gone", "explain?cluster=staging&key=a", "brokers?cluster=staging", "ok-to-stop?cluster=staging",
		"partitions?cluster=staging", "keys?cluster=staging", "keys?nodeIds=1", "keys?cluster=zzz", "nowhere",
	} {
		b.open("/console/" + path)
		b.requireSignOutAtTheTop()
	}
	b.follow(signOut, "Sign in")
	require.Empty(t, b.visibleTexts(signOut))
}

func TestCallerThatThePolicyDoesNotNameHasAWayOut(t *testing.T) {
	b := newTabAt(t, consoletest.Start(t, func(cfg *server.Config) {
		cfg.Auth.PolicyFile = testenv.File(t, "policy", `{hide-other-clusters: true, rules: [{callers: ["token:oncall"], prefixes: [""]}]}`)
	}))
	b.open("/console/brokers?cluster=staging")
	b.signIn(consoletest.Billing)
	require.Equal(t, "This request is not allowed", b.text("h1"))
	b.look("not-allowed")
	b.signIn(consoletest.OnCall)
	require.Equal(t, "All 3 brokers are up", b.text("h1"))

	// The policy can also change after the sign-in.
	b.endSession()
	eval[string](b, `document.cookie = "coordsvc-token-0=`+consoletest.Billing+`"`)
	b.open("/console/brokers?cluster=staging")
	require.Equal(t, "This request is not allowed", b.text("h1"))
	b.requireSignOutAtTheTop()
	b.follow(signOut, "Sign in")
}

func TestQuestionSurvivesAWrongToken(t *testing.T) {
	const answer, refusal = "SAFE to stop broker 2", "coordsvc does not accept this token"
	asks := map[string]func(*tab){
		"a link": func(b *tab) { b.open("/console/ok-to-stop?cluster=staging&nodeIds=2") },
		"a form": func(b *tab) {
			b.open("/console/ok-to-stop?cluster=staging")
			b.signIn(consoletest.OnCall)
			b.endSession()
			b.do(click(`[value="2"]`))
			b.follow("#question button", "Sign in")
		},
	}

	b := newTab(t)
	for name, ask := range asks {
		for _, direction := range []string{"go", "back"} { // go reloads
			b.endSession()
			ask(b)
			b.signIn(strings.Repeat("w", 40))
			require.Equal(t, refusal, b.text("h1"))
			b.travel(direction, "Sign in")
			b.await(`document.querySelector("#token") !== null && document.querySelector("h1").textContent === "Sign in"`)
			b.signIn(consoletest.OnCall)
			require.Equal(t, answer, b.text("h1"), "%s, %s", name, direction)
			b.travel("back", answer)
		}
	}
}

func TestFormThatWaitedForASignInDoesNotReturnAfterSignOut(t *testing.T) {
	b := signedIn(t, "/console/lookup?cluster=staging")
	b.endSession()
	b.load(fill("#keys", "billing-daily"), click("#question button"))
	b.signIn(consoletest.OnCall)
	b.follow(signOut, "Sign in")
	for range 2 {
		b.travel("back", "Sign in")
	}
	require.Contains(t, run(b, chromedp.Location()), "resend=true")
	require.NotContains(t, eval[string](b, "document.documentElement.outerHTML"), "billing-daily")
}
