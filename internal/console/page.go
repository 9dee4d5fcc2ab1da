package console

import (
	"bufio"
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// A page holds the state of one HTTP request to the console. The templates use its exported fields and methods.
type page struct {
	Config

	Screen, Tab string
	// Base is the relative path from this page to /console/. Links between pages are relative, because a proxy may add a
	// path prefix.
	Base    string
	Caller  string
	Cluster *coordsvcv1.Cluster // nil if the caller or the cluster is not known
	// Form holds the values that the form's template shows, or nil if there is no form. Summary describes the user's input
	// in one line. On a phone, the page collapses the form to that line.
	Form    any
	Summary string
	// Long is set if the user has submitted a form whose contents are too long to fit into a URL.
	Long bool

	api      API
	w        http.ResponseWriter
	r        *http.Request // its context carries the caller's credentials
	params   url.Values
	keys     []string // the keys in the question, if the screen takes any
	unused   []string // the options that this page only passes on
	timeout  time.Duration
	began    time.Time // when the request arrived
	clusters []*coordsvcv1.Cluster
	brokers  *coordsvcv1.ListBrokersResponse // fetched before the screen makes its calls, except on the start page
	remarks  remarks

	pending     string // the parameters of a POST, as a query string
	pendingLost bool   // the form was too large to be read without credentials

	staleSession  bool // the token in the session cookies is not valid
	timeoutCapped bool // the user has asked for more than MaxTimeout
}

func newPage(h *handler, w http.ResponseWriter, r *http.Request) *page {
	p := &page{Config: h.cfg, api: h.api, w: w, Base: "console/", timeout: h.cfg.DefaultTimeout, began: time.Now()}
	p.r = r.WithContext(h.api.WithAuthorization(r.Context(), authorization(r)))
	if depth := strings.Count(r.URL.EscapedPath(), "/"); depth > 1 {
		p.Base = strings.Repeat("../", depth-2)
	}
	p.Screen = cmp.Or(strings.ToLower(strings.Trim(strings.TrimPrefix(r.URL.Path, root), "/")), "lookup")
	p.Tab = screens[p.Screen].tab
	return p
}

func (p *page) serve() {
	if p.Screen == "sign-in" || p.Screen == "sign-out" { // these URLs expect a POST, but the browser's history sends a GET
		p.redirect(p.Base + "lookup")
		return
	}

	s, err := p.open()
	if err != nil {
		p.fail(err)
		return
	}

	if p.r.Method == http.MethodPost {
		if link := p.Self(); len(link) <= maxRedirectBytes {
			p.redirect(link)
			return
		}
		p.Long = true
	}

	if a, topSent := p.askOrSendTop(s); topSent {
		p.render("answer", a)
	} else {
		p.write(a)
	}
}

// open authenticates the browser, chooses the cluster, and returns the requested screen with the user's input parsed.
func (p *page) open() (screen, error) {
	all, err := p.authenticate()
	p.Caller, p.clusters = p.api.Caller(p.r.Context()), all.GetClusters()
	if err != nil {
		if p.r.Method == http.MethodPost && status.Code(err) == codes.Unauthenticated {
			p.keepPending()
		}
		return nil, err
	}

	paramsErr := p.readParams()
	if err := p.chooseCluster(); err != nil {
		return nil, cmp.Or(paramsErr, err)
	}
	entry, ok := screens[p.Screen]
	if !ok {
		p.params = p.only(lastingOptions...)
		return nil, status.Error(codes.NotFound, "the console has the pages lookup, explain, brokers, ok-to-stop, partitions and keys")
	}

	if p.params.Has(resendParam) {
		p.params.Del(resendParam)
		return nil, errResend
	}

	// Let the screen read the parameters even after an error, so that the page has its form.
	if p.IsStart() {
		s := new(startScreen)
		return s, cmp.Or(paramsErr, s.read(p))
	}
	p.brokers, err = p.listBrokers(p.r.Context())
	s := entry.new()
	return s, cmp.Or(paramsErr, err, s.read(p))
}

// listBrokers lists the cluster's brokers. It doesn't ask for their health, because the screens that show health make
// their own call for it.
func (p *page) listBrokers(ctx context.Context) (*coordsvcv1.ListBrokersResponse, error) {
	return p.api.ListBrokers(ctx, &coordsvcv1.ListBrokersRequest{Cluster: p.Cluster.GetName(), OmitHealth: true})
}

// slowAfter is how long a page waits for its API calls before it sends the top bar and the form ahead of the result. It is
// also the timeout of calls that must not delay a page, such as ListBrokers on the start page.
const slowAfter = 300 * time.Millisecond

// askOrSendTop runs the screen's API calls, and returns their result. If the calls are still running after slowAfter, it
// normally sends the page's top bar and form, so that the user sees something while waiting. topSent reports whether it
// did. Once the top is sent, the HTTP status is 200, even if the calls fail.
func (p *page) askOrSendTop(s screen) (a *answer, topSent bool) {
	// If the cluster is known to be unreachable, try anyway, in case it has just come back. But use a short timeout, unless
	// the user has set one, so that the user doesn't wait long for the error.
	if p.isUnreachable() && !p.params.Has("timeout") {
		return p.ask(s, slowAfter), false
	}
	sent := make(chan struct{})
	timer := time.AfterFunc(slowAfter, func() {
		defer close(sent)
		p.w.Header().Set("X-Accel-Buffering", "no") // makes nginx pass on the partial page at once
		p.render("top", nil)
		_ = http.NewResponseController(p.w).Flush()
	})
	defer func() {
		if topSent = !timer.Stop(); topSent {
			<-sent
		}
	}()
	return p.ask(s, p.timeout), false
}

func (p *page) ask(s screen, timeout time.Duration) *answer {
	began := time.Now()
	ctx, cancel := context.WithTimeout(p.r.Context(), timeout)
	defer cancel()
	a, err := s.answer(ctx, p)
	if err != nil {
		a = p.failure(err)
	}
	if !a.isEmptyForm {
		a.Checked, a.Millis = began.UTC(), max(1, int(time.Since(began).Milliseconds()))
	}

	if tookLong := time.Since(began) > timeout/2; tookLong {
		a.WaitLonger = p.waitLonger()
	}
	p.addRemarks(a)
	return a
}

func (p *page) fail(err error) { p.write(p.failure(err)) }

func (p *page) write(a *answer) {
	if a.status != nil {
		p.api.WriteErrorHeader(p.w, a.status)
	}
	p.render("top", a)
	p.render("answer", a)
}

// render writes one half of the page: "top" is the top bar and the form, and "answer" is the result. The last argument is
// that result, or nil if the top is sent before the result is ready.
func (p *page) render(half string, a *answer) {
	data := struct {
		Page   *page
		Answer *answer
	}{p, a}
	out := bufio.NewWriterSize(p.w, 32<<10)
	if err := templates().ExecuteTemplate(out, half, data); err != nil {
		p.Logger.Error("cannot write a page of the console", "error", err)
		_, _ = out.WriteString("<p>Internal error: this page is incomplete. See the coordsvc log for the cause.</p>")
	}
	_ = out.Flush() // an error means that the browser has gone
}

// Timeout returns how long the page waits for Kafka, as text such as "5 seconds".
func (p *page) Timeout() string { return formatDuration(p.timeout) }
