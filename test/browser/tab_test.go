package browser

import (
	"cmp"
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

type action = chromedp.Action[chromedp.Void]

// A tab is a browser tab for testing the console. It fails the test if a script throws an exception, or if the Content
// Security Policy blocks something.
type tab struct {
	t    testing.TB
	ctx  context.Context
	site *consoletest.Site
	root string
	// reports receives the strings that a page's scripts send to the test through a DevTools binding.
	reports chan string
}

// insecureHost is a name for the test's server that the browser doesn't treat as a secure origin, unlike 127.0.0.1.
const insecureHost = "console.test"

func newTab(t testing.TB) *tab { return newTabAt(t, consoletest.Start(t)) }

// newTabAt opens a browser tab on the web console that site serves. Like some Ingresses, a proxy in between serves the
// console under a path prefix.
func newTabAt(t testing.TB, site *consoletest.Site) *tab {
	target, err := url.Parse(site.URL)
	require.NoError(t, err)
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.Host = r.In.Host
		r.Out.Header.Set("X-Forwarded-Prefix", "/kafka")
	}}
	proxy := httptest.NewServer(http.StripPrefix("/kafka", testenv.BufferRequests(forward)))
	t.Cleanup(proxy.Close)

	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewExecAllocator(ctx, append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.WSURLReadTimeout(2*time.Minute),
		chromedp.ExecPath(cmp.Or(os.Getenv("CHROMIUM"), "chromium")), chromedp.DisableGPU, chromedp.Flag("disable-component-update", true),
		chromedp.Flag("host-resolver-rules", "MAP "+insecureHost+" 127.0.0.1"), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("disable-back-forward-cache", false), // users have this cache, and it can show an old answer
		chromedp.Flag("disable-dev-shm-usage", false))...)  // make Chromium use /dev/shm, as on a desktop, even if it is small
	t.Cleanup(cancel)
	reports := make(chan string, 1)
	ctx, cancel = chromedp.NewContext(ctx, chromedp.WithListener(func(event any) {
		switch e := event.(type) {
		case *runtime.EventBindingCalled:
			reports <- e.Payload
		case *runtime.EventExceptionThrown:
			t.Errorf("the script threw: %+v", e.ExceptionDetails.Exception)
		case *log.EventEntryAdded:
			// Ignore network errors, because some pages are meant to return a status such as 401. On an insecure origin,
			// the browser also reports that it ignores Clear-Site-Data.
			isExpected := e.Entry.Source == "network" || strings.HasSuffix(e.Entry.Text, "/sign-out': Not supported for insecure origins.")
			if e.Entry.Level == "error" && !isExpected {
				t.Errorf("the browser logged: %s", e.Entry.Text)
			}
		}
	}))
	t.Cleanup(cancel)
	b := &tab{t: t, ctx: ctx, site: site, root: proxy.URL + "/kafka", reports: reports}
	b.do(chromedp.EmulateViewport(1280, 800))
	return b
}

func (b *tab) do(steps ...action) {
	b.t.Helper()
	require.NoError(b.t, chromedp.Do(b.ctx, steps...))
}

func run[T any](b *tab, a chromedp.Action[T]) T {
	b.t.Helper()
	value, err := chromedp.Run(b.ctx, a)
	require.NoError(b.t, err)
	return value
}

func call[P, R any](b *tab, command cdp.Command[P, R], params P) R {
	b.t.Helper()
	value, err := chromedp.Call(b.ctx, command, params)
	require.NoError(b.t, err)
	return value
}

func eval[T any](b *tab, expression string) T {
	b.t.Helper()
	return run(b, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
}

// load runs steps that navigate to another page, and waits until that page has loaded.
func (b *tab) load(steps ...action) {
	b.t.Helper()
	_, err := chromedp.RunResponse(b.ctx, steps...)
	require.NoError(b.t, err)
}

// leave runs a script that navigates to another page. The caller must wait for that page. The old page can be gone before
// it has returned the script's result, and Chromium then reports an error although the script has run.
func (b *tab) leave(script string) {
	b.t.Helper()
	_, err := chromedp.Call(b.ctx, runtime.Evaluate, runtime.EvaluateParams{Expression: script})
	if err != nil {
		require.ErrorContains(b.t, err, "navigated or closed")
	}
}

func (b *tab) open(path string) { b.do(chromedp.Navigate(b.root + path)) }

func click(selector string) action { return chromedp.Click(chromedp.CSS(selector)) }

func fill(selector, text string) action { return chromedp.SetValue(chromedp.CSS(selector), text) }

func (b *tab) signIn(token string) { b.load(fill("#token", token), click(".sign-in button")) }

// text returns the visible text of an element, once the whole page is visible.
func (b *tab) text(selector string) string {
	b.t.Helper()
	run(b, chromedp.Text(chromedp.CSS(selector))) // waits for the element, and so for its page
	b.await(complete)
	return run(b, chromedp.Text(chromedp.CSS(selector)))
}

// complete is a JavaScript condition that is true once the whole page is visible. The console hides long tables during
// the first frame.
const complete = `!document.querySelector("#evidence[hidden]")`

// follow clicks an element, and checks the headline of the page that opens.
func (b *tab) follow(selector, headline string) {
	b.t.Helper()
	b.load(click(selector))
	require.Equal(b.t, headline, b.text("h1"))
	b.await(complete)
}
