package server

import (
	"context"
	"net"
	"net/http"
	"net/http/pprof"
	"net/netip"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/internal/telemetry"
)

// metrics returns the interceptor that counts every call, even if a later interceptor refuses it. A stream is counted when
// it ends, and its duration is not recorded.
func metrics(m *telemetry.Metrics) step {
	var s step
	if m == nil {
		return s
	}

	s.unaryStep = func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (resp any, err error) {
		calls, start := m.Calls(info.FullMethod, protocolOf(ctx)), time.Now()
		calls.Begin()
		code := codes.Internal // reported if the handler panics
		defer func() { calls.End(code, time.Since(start)) }()
		resp, err = handler(ctx, req)
		code = status.Code(err)
		return resp, err
	}

	s.streamStep = func(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		code := codes.Internal
		defer func() { m.Calls(info.FullMethod, telemetry.GRPC).Count(code) }()
		err := handler(srv, ss)
		code = status.Code(err)
		return err
	}
	return s
}

// tracing returns the interceptor that starts a span for each call of the API. Health checks get no span.
func tracing(t *telemetry.Tracing) step {
	var s step
	if t == nil {
		return s
	}

	s.unaryStep = func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (resp any, err error) {
		if !isAPIMethod(info.FullMethod) {
			return handler(ctx, req)
		}
		ctx, span := t.Call(ctx, info.FullMethod, protocolOf(ctx), requestIDOf(ctx))
		if !span.Recording() { // most calls are not traced
			return handler(ctx, req)
		}

		code, reason := codes.Internal, "panic"
		defer func() { span.End(code, reason) }()
		resp, err = handler(ctx, req)

		// Don't record the keys earlier, because req may be incomplete until the admission interceptor has read the rest of
		// the request, which happens inside handler.
		if keyType, keys := requestedKeys(req); keys != nil {
			span.Asked(keyType, len(keys))
		}
		span.Waited(recordOf(ctx).waits.Longest())
		code = status.Code(err)
		if err != nil {
			reason = reasonOf(err)
		}
		return resp, err
	}
	return s
}

// adminPages returns the optional pages of the admin port:
//
//	/metrics       for Prometheus
//	/configz       the settings in force, without secrets, as JSON; only on a loopback address
//	/debug/pprof/  Go's profiles, except cmdline, which would show the flags
func adminPages(cfg Config) map[string]http.HandlerFunc {
	pages := make(map[string]http.HandlerFunc)
	if cfg.Metrics != nil {
		pages["/metrics"] = cfg.Metrics.Handler().ServeHTTP
	}
	if cfg.Settings != nil {
		pages["/configz"] = func(w http.ResponseWriter, r *http.Request) {
			if !arrivedOnLoopback(r) || !hasLocalName(r) {
				writeStatus(w, newStatus(codes.PermissionDenied, "PERMISSION_DENIED",
					"/configz answers only at localhost or a loopback address such as 127.0.0.1; call it on the service's machine, or use a port-forward"))
				return
			}
			writeJSON(w, http.StatusOK, cfg.Settings)
		}
	}
	if !cfg.Pprof {
		return pages
	}
	pages["/debug/pprof/"] = pprof.Index
	pages["/debug/pprof/profile"] = pprof.Profile
	pages["/debug/pprof/trace"] = pprof.Trace
	for _, name := range []string{"allocs", "block", "goroutine", "heap", "mutex", "threadcreate"} {
		pages["/debug/pprof/"+name] = pprof.Index
	}
	return pages
}

// arrivedOnLoopback reports whether the client has connected to a loopback address. The client's own address would prove
// less, because the sidecar of a service mesh forwards everybody's calls from a loopback address.
func arrivedOnLoopback(r *http.Request) bool {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if !ok {
		return false
	}
	address, err := netip.ParseAddrPort(local.String())
	return err == nil && address.Addr().IsLoopback()
}
