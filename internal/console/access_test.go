package console_test

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/auth"
	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/server"
	"github.com/coordsvc/coordsvc/internal/testkit/oidctest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

func (c client) anonymous() client { return c.with("Accept", "text/html") }

func (c client) withCookies(r reply) client {
	var pairs []string
	for _, cookie := range r.cookies {
		require.Less(c.t, len(cookie.String()), 4096)
		pairs = append(pairs, cookie.Name+"="+cookie.Value)
	}
	return c.with("Cookie", strings.Join(pairs, "; "))
}

func TestSignInFormExchangesAValidTokenForASessionCookie(t *testing.T) {
	c := startAsOnCall(t).anonymous()
	page := c.get("brokers?cluster=staging")
	page.requireText(t, http.StatusUnauthorized, "Sign in")
	require.NotContains(t, page.html, "prod-eu", "the sign-in page must not reveal cluster names")
	require.Equal(t, `Bearer realm="coordsvc"`, page.header.Get("WWW-Authenticate"))

	for _, token := range []string{"wrong-token", "", "oncall:" + consoletest.OnCall} {
		page = c.post("sign-in", url.Values{"token": {token}, "next": page.findAll(`name="next" value="([^"]*)`)})
		page.requireText(t, http.StatusUnauthorized, "does not accept this token")
		require.Empty(t, page.cookies)
	}

	form := url.Values{"token": {" bearer " + consoletest.OnCall + "\n"}, "next": page.findAll(`name="next" value="([^"]*)`)}
	accepted := c.post("sign-in", form)
	require.Equal(t, "brokers?cluster=staging", accepted.header.Get("Location"))
	require.Equal(t, []string{"coordsvc-token-0=" + consoletest.OnCall + "; HttpOnly; SameSite=Lax"}, accepted.header.Values("Set-Cookie"))
	require.True(t, c.with("X-Forwarded-Proto", "https").post("sign-in", form).cookies[0].Secure)

	session := c.withCookies(accepted)
	session.get("brokers").requireText(t, http.StatusOK, "token:oncall Sign out")
	require.Equal(t, http.StatusUnauthorized, session.get("/v1/clusters").status, "the API ignores cookies")
	require.Negative(t, session.post("sign-out", nil).cookies[0].MaxAge)

	c.with("Sec-Fetch-Site", "cross-site").post("sign-in", form).requireText(t, http.StatusForbidden, "another site")
	for _, next := range []string{"//other.example", "https://other.example/keys", "../docs", `\\other.example`} {
		form.Set("next", next)
		require.Equal(t, "lookup", c.post("sign-in", form).header.Get("Location"))
	}
}

// A proxy that asks for a password passes it on with every request.
func TestSignInPageNamesABasicLoginWithoutRevealingIt(t *testing.T) {
	const login = "YW5uOmh1bnRlcjI=" // ann:hunter2
	c := startAsOnCall(t).anonymous().with("Authorization", "Basic "+login)
	page := c.get("brokers")
	page.requireText(t, http.StatusUnauthorized, "user name and password (Basic)", "Sign in")
	require.NotRegexp(t, login+"|hunter2", page.html)

	c.post("sign-in", url.Values{"token": {"not a token"}}).requireText(t, http.StatusUnauthorized, "Paste only the token")
	accepted := c.post("sign-in", url.Values{"token": {consoletest.OnCall}})
	c.withCookies(accepted).get("brokers").requireText(t, http.StatusOK, "token:oncall")
}

func TestAuthorizationHeaderIsUsedIfTheCookieIsInvalid(t *testing.T) {
	c := startAsOnCall(t)
	c.header.Set("Cookie", "coordsvc-token-0=stale")
	page := c.get("keys?cluster=staging")
	page.requireText(t, http.StatusOK, "token:oncall", "groups in staging")
	require.NotContains(t, page.html, "Sign out")
	c.header.Set("Cookie", "coordsvc-token-0="+consoletest.Billing)
	c.get("keys?cluster=staging").requireText(t, http.StatusOK, "token:billing Sign out")
}

func TestUserCanSignInWithALargeJWT(t *testing.T) {
	issuer := oidctest.Start(t)
	c := startAsOnCall(t, func(cfg *server.Config) {
		cfg.Auth.OIDC = auth.OIDC{Issuer: issuer.URL, Audiences: []string{"coordsvc"}, Subjects: []string{"oncall"}}
	}).anonymous()
	token := func(life time.Duration) string {
		return issuer.Sign(t, map[string]any{
			"iss": issuer.URL, "aud": "coordsvc", "sub": "oncall", "exp": time.Now().Add(life).Unix(), "groups": strings.Repeat("g", 11_000),
		}, nil)
	}
	c.withCookies(c.post("sign-in", url.Values{"token": {token(time.Hour)}})).get("brokers").requireText(t, http.StatusOK, "jwt:oncall")
	c.with("Cookie", "coordsvc-token-0="+token(-time.Hour)).get("brokers").requireText(t, http.StatusUnauthorized, "Your token has expired", "Sign in")
}

func TestConsoleRefusesAnUnnamedSubjectAndShowsItAsText(t *testing.T) {
	const subject = "<script>stranger</script>"
	issuer := oidctest.Start(t)
	c := startAsOnCall(t, func(cfg *server.Config) {
		cfg.Auth.OIDC = auth.OIDC{Issuer: issuer.URL, Audiences: []string{"coordsvc"}, Subjects: []string{"oncall"}}
	}).anonymous()
	token := issuer.Sign(t, map[string]any{"iss": issuer.URL, "aud": "coordsvc", "sub": subject, "exp": time.Now().Add(time.Hour).Unix()}, nil)

	for _, page := range []reply{
		c.post("sign-in", url.Values{"token": {token}}),
		c.with("Cookie", "coordsvc-token-0="+token).get("brokers"),
		c.with("Authorization", "Bearer "+token).get("/console"),
	} {
		page.requireText(t, http.StatusForbidden, "You are not allowed to use this service", subject, "auth.oidc.subjects", "Sign in")
		require.NotContains(t, page.html, subject)
		require.NotContains(t, page.html, "prod-eu")
		require.Empty(t, page.cookies)
	}
}

func TestConsoleHidesForbiddenGroupsAndSuggestsARuleToAllowThem(t *testing.T) {
	c := startAsOnCall(t).as(consoletest.Billing)
	for _, path := range []string{"keys?cluster=prod-eu&partitions=43", "ok-to-stop?cluster=prod-eu&nodeIds=2"} {
		page := c.get(path)
		page.requireText(t, http.StatusOK, "Could not check:", "coordsvc's policy", "billing-daily")
		require.NotContains(t, page.html, "carts-")
	}
	c.get("lookup?cluster=staging"+keys("a b c d e f")).requireText(t, http.StatusForbidden, "This rule allows all groups.", `prefixes: [""]`)
	path := "lookup?cluster=staging&keys=billing-daily&" + url.Values{"keys": consoletest.Hostile[:5]}.Encode()
	page := c.get(path)
	page.requireText(t, http.StatusForbidden, "token:billing is not allowed to look up 5 of 6 groups in staging", "Use another token")

	page.html = inlineTag.ReplaceAllString(page.html, "")
	rule := testenv.File(t, "file", page.findAll(`>(rules:[^<]*)`)[0])
	c = startAsOnCall(t, func(cfg *server.Config) { cfg.Auth.PolicyFile = rule }).as(consoletest.Billing)
	c.get(path).requireText(t, http.StatusForbidden, "1 of 6 groups", "billing-daily Not allowed") // the policy now has only the suggested rule, which omits billing-daily
}

func TestConsoleRejectsTooManyKeysAndOversizedRequests(t *testing.T) {
	c := startAsOnCall(t, func(cfg *server.Config) { cfg.MaxKeys, cfg.MaxMessageBytes = 2, 1000 })
	c.get("lookup?cluster=staging"+keys("a b c")).requireText(t, http.StatusBadRequest, "Remove 1 line")
	large := url.Values{"keys": {strings.Repeat("k", 2000)}}
	c.post("lookup?cluster=staging", large).requireText(t, http.StatusRequestEntityTooLarge, "limits.max-message-bytes")
	c.post("lookup", url.Values{"keys": {strings.Repeat("k", 300)}}).requireText(t, http.StatusRequestEntityTooLarge, "exceeds 250 bytes")
	c.anonymous().post("lookup", large).requireText(t, http.StatusUnauthorized, "Sign in")
	c.get("lookup?keys="+strings.Repeat("k", 200<<10)).requireText(t, http.StatusRequestHeaderFieldsTooLarge, "The link is too long")
}

func TestConsoleRequestCountsTowardMaxCallsInFlightWhileWaitingForKafka(t *testing.T) {
	c := startAsOnCall(t, func(cfg *server.Config) { cfg.MaxCallsInFlight = 1 })
	c.site.Slow.Lock()
	answer := sync.OnceFunc(c.site.Slow.Unlock)
	defer answer()

	slow := c.send(http.MethodGet, "lookup?cluster=staging&keys=billing-daily&timeout=20s", "")
	defer slow.Body.Close()
	c.get("brokers").requireText(t, http.StatusTooManyRequests, "coordsvc is overloaded")

	answer()
	page, err := io.ReadAll(slow.Body)
	require.NoError(t, err)
	require.Contains(t, string(page), "Waiting up to 20 seconds for staging to respond")
	reply{html: string(page)}.requireText(t, http.StatusOK, "Broker 2 is the coordinator for billing-daily")
	require.Equal(t, http.StatusOK, c.get("brokers").status)
}

func TestConsoleMarksOnlyVersionedAssetsAsCacheable(t *testing.T) {
	c := startAsOnCall(t)
	require.Equal(t, "console", c.anonymous().get("/").header.Get("Location"))
	require.Equal(t, http.StatusNotFound, c.get("/").status, "only browsers are redirected to the console")
	require.Equal(t, http.StatusMethodNotAllowed, c.do(http.MethodDelete, "keys", "").status)
	page := c.get("/console")
	require.Equal(t, "no-store", page.header.Get("Cache-Control"))
	require.Contains(t, page.header.Get("Content-Security-Policy"), "default-src 'none'; script-src 'self'; style-src 'self';")
	assets := page.findAll(`"([^"]+\?v=\w+)"`)
	require.Len(t, assets, 3)
	for _, asset := range assets {
		require.Contains(t, c.anonymous().get("/"+asset).header.Get("Cache-Control"), "immutable")
		require.Equal(t, "no-store", c.anonymous().get("/"+asset+"0").header.Get("Cache-Control"))
	}

	off := startAsOnCall(t, func(cfg *server.Config) { cfg.Console = false }).anonymous()
	for _, path := range []string{"/", "/console", "brokers", "console.css"} {
		require.Equal(t, http.StatusNotFound, off.get(path).status, path)
	}
}

// A page also embeds the API response as JSON, so this test searches the whole HTML for the topic's name.
func TestAccessPolicyHidesTopicNames(t *testing.T) {
	c := startAsOnCall(t)
	const path = "ok-to-stop?cluster=prod-eu&nodeIds=2"
	c.get(path).requireText(t, http.StatusOK, `12 partitions of topic "orders"`)
	billing := c.with("Authorization", "Bearer "+consoletest.Billing)
	page := billing.get(path)
	page.requireText(t, http.StatusOK, "12 partitions of 1 topic would have too few")
	require.NotRegexp(t, `orders[^-]`, page.html, "only groups have names that begin with orders-")
	billing.get(path+"&ignoreTopics=o*").requireText(t, http.StatusOK, "12 partitions of 1 topic", "matches no topic whose name")
}

func TestConsoleChecksOriginAndHonorsForwardedPrefixBehindAProxy(t *testing.T) {
	c := startAsOnCall(t)
	form := url.Values{"token": {consoletest.OnCall}}

	c.with("Origin", "http://tools.example").post("sign-in", form).requireText(t, http.StatusForbidden, "proxy_set_header Host")
	require.NotEmpty(t, c.with("Origin", c.site.URL).post("sign-in", form).cookies)

	for prefix, want := range map[string]string{
		"/coordsvc": "/coordsvc/console", "/tools/kafka/": "/tools/kafka/console", "": "console", "/": "console",
		"/tools /coordsvc": "/tools/coordsvc/console", "/tools/,/coordsvc": "/tools/coordsvc/console", "/ //other.example": "console",
		"/coordsvc /coordsvc/": "/coordsvc/console", "/tools/coordsvc,/coordsvc": "/tools/coordsvc/console",
		"/my-kafka /kafka": "/my-kafka/kafka/console", "/kafka/tools /kafka": "/kafka/tools/kafka/console",
		"//other.example": "console", `/\other.example`: "console", "/\t/other.example": "console", "https://other.example": "console",
	} {
		browser := c.with("Accept", "text/html")
		browser.header["X-Forwarded-Prefix"] = strings.Split(prefix, " ")

		require.Equal(t, want, browser.get("/").header.Get("Location"), prefix)
	}
}
