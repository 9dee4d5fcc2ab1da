// Package console serves the web pages for operators under /console. It is a client of the API: all data about Kafka
// comes from an RPC, which passes the same authentication, policy and limits as any other call.
//
// # Terms
//
//   - A page is one request from a browser, and the HTML that is written for it.
//   - A screen is one kind of page, such as lookup or ok-to-stop.
//   - The question is what the user asks of a screen, through the URL or the form.
//   - The answer is the part of a page that shows the result: a headline, advice and details.
//   - A tone is an icon with its color.
//   - A mark is a tone with a short text, such as "Down".
//   - A notice is one line about a problem.
//   - A fix is a box that says what to do.
//   - A control is a button that asks the question again, usually with a change.
//
// Three more words come from the API:
//
//   - A verdict is the result of OkToStop or IsWhole.
//   - A finding is the result of explaining a key, such as NO_LEADER.
//   - A gap is a fact that coordsvc could not check.
//
// # How a page is made
//
// page.go takes these steps:
//
//  1. A call of ListClusters authenticates the browser and fills the cluster menu.
//  2. The requested screen reads the user's input (the question) from the URL or from the form.
//  3. The screen calls the API and returns the result to show (the answer, see answer.go). If it returns an error
//     instead, failure.go turns the error into an answer. calls.go adds the gaps and warnings of each response.
//  4. The templates write the top bar, the question and the answer. If step 3 is slow, the top bar and the question are
//     sent without waiting for it. The templates show each invisible character as a label, such as [U+202E]
//     (visible.go).
//
// To add a screen, implement the [screen] interface in a file of its own, add its templates to templates/, and add a row
// to the [screens] map. The start page (start.go) is what the lookup screen shows when it is given no keys.
package console

import (
	"context"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// API is the console's interface to the service. Its calls pass the same access checks as any other call. Every context
// passed to it must derive from the HTTP request's context, and the calls for one HTTP request must not overlap. All
// errors are gRPC statuses.
type API interface {
	coordsvcv1.CoordinatorServiceServer

	// WithAuthorization returns a context whose API calls use the given values as their Authorization header.
	WithAuthorization(ctx context.Context, authorization []string) context.Context
	// Caller returns the name of the authenticated caller, or "". The name comes from the latest API call for this HTTP
	// request.
	Caller(ctx context.Context) string
	// ReadBody reads the body of the HTTP request, within the server's limits on size and memory. Call it only after an API
	// call has succeeded for the same HTTP request. That call creates the memory reservation to which the body is charged.
	ReadBody(ctx context.Context) ([]byte, error)
	// ReadQuery parses a URL's query string into request, as the REST API does. WriteErrorHeader writes the HTTP status and
	// the headers that the REST API would send for an error.
	ReadQuery(query string, request proto.Message) error
	WriteErrorHeader(w http.ResponseWriter, s *status.Status)
}

// Config holds the service settings that the console's pages need.
type Config struct {
	// Tokens and Certificates are set if callers need bearer tokens or client certificates, respectively.
	// Docs is set if the server has the page /docs.
	Tokens, Certificates, Docs bool
	MaxKeys                    int
	DefaultTimeout, MaxTimeout time.Duration
	Logger                     *slog.Logger
}

// A screen implements one kind of page, such as lookup or ok-to-stop. Each HTTP request gets a new screen value.
type screen interface {
	// read parses the user's input from the URL or the form, and sets p.Form if the screen has a form. It does not wait
	// for Kafka.
	read(p *page) error
	// answer makes the API calls that wait for Kafka, and returns the result to show. It must not change the question in
	// p or p.Form, because another goroutine may be rendering the top of the page from them.
	answer(ctx context.Context, p *page) (*answer, error)
}

// screens maps the URL path after /console/ to its screen. The tab field says which link in the top bar is highlighted
// while that screen is shown.
var screens = map[string]struct {
	tab string
	new func() screen
}{
	"lookup":     {"lookup", func() screen { return new(findScreen) }},
	"explain":    {"lookup", func() screen { return new(explainScreen) }},
	"brokers":    {"brokers", func() screen { return new(brokersScreen) }},
	"ok-to-stop": {"brokers", func() screen { return new(stopScreen) }},
	"partitions": {"partitions", func() screen { return new(partitionsScreen) }},
	"keys":       {"keys", func() screen { return new(keysScreen) }},
}

const (
	root = "/console"

	contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
		"base-uri 'none'; form-action 'self'; frame-ancestors 'none'"
)

// Serves reports whether a request is for the console. That includes a browser that opens /.
func Serves(r *http.Request) bool {
	if r.URL.Path == "/" {
		return isGetOrHead(r) && strings.Contains(r.Header.Get("Accept"), "text/html")
	}
	return r.URL.Path == root || strings.HasPrefix(r.URL.Path, root+"/")
}

func isGetOrHead(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead
}

// plainPath matches a simple absolute path, such as /tools/kafka. It rejects text such as //host, which a browser would
// treat as a link to another host.
var plainPath = regexp.MustCompile(`^(/[\w.~%:@+=-]+)+$`)

// forwardedPrefix returns the path prefix that proxies have stripped from the URL, according to X-Forwarded-Prefix. With
// several proxies, the parts are joined: "/tools, /kafka" becomes "/tools/kafka".
func forwardedPrefix(r *http.Request) string {
	var prefix strings.Builder
	for part := range strings.SplitSeq(strings.Join(r.Header.Values("X-Forwarded-Prefix"), ","), ",") {
		part = strings.TrimSuffix(strings.TrimSpace(part), "/")

		// Some proxies repeat what the previous proxy reported, so "/kafka, /kafka" means just "/kafka".
		if !strings.HasSuffix(prefix.String(), part) {
			prefix.WriteString(part)
		}
	}

	return prefix.String()
}

// startLink returns the URL of the console's start page, to which / redirects.
func startLink(r *http.Request) string {
	if prefix := forwardedPrefix(r); plainPath.MatchString(prefix) {
		// Behind a proxy, a relative link could lose the prefix. For example, a browser at /kafka would resolve "console" to
		// /console instead of /kafka/console.
		return prefix + root
	}

	return "console"
}

type handler struct {
	api     API
	cfg     Config
	origins http.CrossOriginProtection
}

// New returns the console's HTTP handler. [Serves] reports which requests to pass to it.
func New(api API, cfg Config) http.Handler { return &handler{api: api, cfg: cfg} }

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Security-Policy", contentPolicy)
	w.Header().Set("Referrer-Policy", "same-origin") // other sites must not see the Kafka keys in our URLs
	w.Header().Set("Content-Type", "text/html; charset=utf-8")

	p := newPage(h, w, r)
	switch {
	case r.URL.Path == "/":
		p.redirect(strings.TrimSuffix(startLink(r)+"?"+r.URL.RawQuery, "?"))
	case isGetOrHead(r) && isAsset(p.Screen):
		serveAsset(w, r, p.Screen)
	case isGetOrHead(r) && p.Screen == "noscript.css":
		p.preventRestore()
	case isGetOrHead(r):
		p.serve()
	case r.Method != http.MethodPost:
		w.Header().Set("Allow", "GET, HEAD, POST")
		http.Error(w, "The console supports only GET, HEAD and POST.", http.StatusMethodNotAllowed)
	case h.origins.Check(r) != nil:
		p.fail(status.Error(codes.PermissionDenied, "the form came from another site; open the console, and send the form from there. "+
			"If you did, a proxy has replaced the Host header, which it must pass on with its port (in nginx: proxy_set_header Host $http_host)"))
	case p.Screen == "sign-in":
		p.signIn()
	case p.Screen == "sign-out":
		p.signOut()
	default:
		p.serve()
	}
}
