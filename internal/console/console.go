// Package console serves the pages for operators under /console. It is a caller of the API: each
// fact on a page comes from an RPC, which passes the same authentication, policy and limits as
// any other call.
//
// How a page is made (page.go):
//
//  1. ListClusters authenticates the browser and fills the cluster menu.
//  2. The screen reads its question from the URL or from the form.
//  3. The screen makes its calls and returns an answer (answer.go). If it returns an error
//     instead, failure.go makes the answer.
//  4. The templates write the top bar, the question and the answer. If step 3 is slow, the
//     first two do not wait for it. They show each invisible character as a label (visible.go).
//
// To add a screen, implement the interface screen in a file of its own, add its templates to
// templates/, and add a row to screens. The start page (start.go) is the screen lookup without keys.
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

// API is the service behind its access checks. Each context must come from the HTTP request, and
// the calls of one request must not overlap. All errors are gRPC statuses.
type API interface {
	coordsvcv1.CoordinatorServiceServer

	// WithAuthorization returns the context for calls with these values of the Authorization header.
	WithAuthorization(ctx context.Context, authorization []string) context.Context
	// Caller returns the name of the caller of the last call, or "".
	Caller(ctx context.Context) string
	// ReadBody reads the body within the limits of a call. A call must have succeeded before.
	ReadBody(ctx context.Context) ([]byte, error)
	// ReadQuery and WriteErrorHeader do the same as REST.
	ReadQuery(query string, request proto.Message) error
	WriteErrorHeader(w http.ResponseWriter, s *status.Status)
}

// Config has the settings of the service that the pages depend on.
type Config struct {
	// Tokens and Certificates report which credentials callers need, and Docs whether /docs exists.
	Tokens, Certificates, Docs bool
	MaxKeys                    int
	DefaultTimeout, MaxTimeout time.Duration
	Logger                     *slog.Logger
}

// A screen is the question of one request, and the way to its answer.
type screen interface {
	// read reads the question, and sets p.Form. It does not wait for Kafka.
	read(p *page) error
	// answer asks Kafka. It must not change p or the form, because the page may be showing them.
	answer(ctx context.Context, p *page) (*answer, error)
}

// screens has the screens by the end of their path, with the link of the top bar that they belong to.
var screens = map[string]struct {
	tab string
	new func() screen
}{
	"lookup":     {"lookup", func() screen { return new(findScreen) }},
	"explain":    {"lookup", func() screen { return new(explainScreen) }},
	"brokers":    {"brokers", func() screen { return new(brokersScreen) }},
	"ok-to-stop": {"brokers", func() screen { return new(stopScreen) }},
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
		return reads(r) && strings.Contains(r.Header.Get("Accept"), "text/html")
	}
	return r.URL.Path == root || strings.HasPrefix(r.URL.Path, root+"/")
}

func reads(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// plainPath matches only paths that a browser can't take for another host.
var plainPath = regexp.MustCompile(`^(/[\w.~%:@+=-]+)+$`)

// forwardedPrefix returns the path that proxies have removed. Each adds its part, as a header of its own or after a comma.
// Some proxies repeat what the prefix already ends with, so such a part counts only once.
func forwardedPrefix(r *http.Request) string {
	var prefix strings.Builder
	for part := range strings.SplitSeq(strings.Join(r.Header.Values("X-Forwarded-Prefix"), ","), ",") {
		part = strings.TrimSuffix(strings.TrimSpace(part), "/")
		if !strings.HasSuffix(prefix.String(), part) {
			prefix.WriteString(part)
		}
	}

	return prefix.String()
}

// startLink returns the link from / to the console. A relative link would leave a proxy's prefix if the browser's URL has
// no final slash.
func startLink(r *http.Request) string {
	if prefix := forwardedPrefix(r); plainPath.MatchString(prefix) {
		return prefix + root
	}

	return "console"
}

type handler struct {
	api     API
	cfg     Config
	origins http.CrossOriginProtection
}

// New returns the handler of the requests that Serves accepts.
func New(api API, cfg Config) http.Handler { return &handler{api: api, cfg: cfg} }

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Security-Policy", contentPolicy)
	w.Header().Set("Referrer-Policy", "same-origin") // URLs contain keys
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	p := newPage(h, w, r)
	switch {
	case r.URL.Path == "/":
		p.redirect(strings.TrimSuffix(startLink(r)+"?"+r.URL.RawQuery, "?"))
	case reads(r) && isAsset(p.Screen):
		serveAsset(w, r, p.Screen)
	case reads(r):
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
