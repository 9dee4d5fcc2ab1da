package server

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

// newAdmin returns the handler of the admin port. The port has no TLS and no
// authentication, so that probes always work.
//
//	/livez   200 while the process runs, even if Kafka is down. Otherwise a broker
//	         outage would get healthy instances killed.
//	/readyz  200 while the instance can answer calls and isn't stopping, else 503. With
//	         ?cluster=NAME, only that Kafka cluster counts. Without the parameter, one ready
//	         cluster is enough. An unknown cluster, or a repeated or misspelled parameter, gets 400.
//
// extraPages maps the paths of additional pages, such as /metrics, to their handlers (see adminPages).
func newAdmin(ready func() bool, clusters Clusters, stopping *atomic.Bool, extraPages map[string]http.HandlerFunc) http.Handler {
	pages := map[string]http.HandlerFunc{
		"/livez": func(w http.ResponseWriter, _ *http.Request) {
			writeJSON(w, http.StatusOK, []byte(`{"status":"live"}`+"\n"))
		},
		"/readyz": func(w http.ResponseWriter, r *http.Request) {
			ready, broker, where := ready, "no Kafka broker", "/v1/brokers"
			name, given, err := requestedCluster(r.Context(), r.URL.Query(), clusters)
			switch {
			case err != nil:
				writeStatus(w, status.Convert(err))
				return
			case given && name != "":
				ready, broker, where = func() bool { return clusters.Ready(name) }, "no broker of the cluster "+name, "/v1/brokers?cluster="+name
			case given:
				ready = func() bool { return clusters.Ready("") }
			case clusters != nil && clusters.Several():
				where = "/v1/clusters"
			}

			switch {
			case stopping.Load():
				writeJSON(w, http.StatusServiceUnavailable, []byte(`{"status":"not ready","cause":"this instance is stopping"}`+"\n"))
			case !ready():
				writeJSON(w, http.StatusServiceUnavailable, []byte(`{"status":"not ready","cause":"`+broker+` has answered a request recently, or the bootstrap addresses lead to several clusters: GET `+where+` on the REST port says why"}`+"\n"))
			default:
				writeJSON(w, http.StatusOK, []byte(`{"status":"ready"}`+"\n"))
			}
		},
	}

	health := slices.Collect(maps.Keys(pages))
	maps.Copy(pages, extraPages)
	paths := strings.Join(slices.Sorted(maps.Keys(pages)), ", ")

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		page, ok := pages[r.URL.Path]
		switch {
		case !ok:
			writeStatus(w, newStatus(codes.NotFound, "NOT_FOUND",
				fmt.Sprintf("the admin port has no page %.200q: it has %s", r.URL.Path, paths)))
		case r.Method == http.MethodOptions && slices.Contains(health, r.URL.Path): // HAProxy checks with OPTIONS by default
			page(withoutBody{w}, r)
		case r.Method != http.MethodGet && r.Method != http.MethodHead:
			w.Header().Set("Allow", "GET, HEAD")
			writeStatus(w, newStatus(codes.Unimplemented, "METHOD_NOT_ALLOWED",
				fmt.Sprintf("%s supports GET and HEAD, not %.20q", r.URL.Path, r.Method)))
		default:
			page(w, r)
		}
	})
}

// requestedCluster returns the cluster that a /readyz request names in ?cluster=NAME. It refuses a parameter that looks
// like a misspelling of "cluster", because the probe could otherwise succeed without checking the intended cluster. It
// ignores other parameters, such as Kubernetes' "verbose".
func requestedCluster(ctx context.Context, query url.Values, clusters Clusters) (name string, given bool, err error) {
	if clusters == nil {
		return "", false, nil
	}

	for _, parameter := range slices.Sorted(maps.Keys(query)) {
		if parameter != "cluster" && spelling.Nearest(parameter, []string{"cluster"}) != "" {
			return "", true, refuse(codes.InvalidArgument, "UNKNOWN_FIELD", "unknown query parameter %q: did you mean cluster?", clip(parameter))
		}
	}

	switch values := query["cluster"]; len(values) {
	case 0:
		return "", false, nil
	case 1:
		name, err = clusters.Choose(ctx, values[0])
		return name, true, err
	default:
		return "", true, refuse(codes.InvalidArgument, "INVALID_QUERY", "cluster is given %d times; check one cluster per request", len(values))
	}
}

// withoutBody is a ResponseWriter that sends the status and the headers, and discards the body.
type withoutBody struct{ http.ResponseWriter }

func (w withoutBody) WriteHeader(status int) {
	w.Header().Set("Content-Length", "0")
	w.ResponseWriter.WriteHeader(status)
}

func (w withoutBody) Write(p []byte) (int, error) { return len(p), nil }
