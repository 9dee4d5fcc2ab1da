package telemetry

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func TestCollectorsHeadersLeaveThisMachineOnlyWithConsent(t *testing.T) {
	var leaks atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { leaks.Add(1) }))
	t.Cleanup(proxy.Close)
	elsewhere := kafkatest.BehindProxy(t, "http")
	redirecting := httptest.NewServer(http.RedirectHandler(elsewhere, http.StatusTemporaryRedirect))
	t.Cleanup(redirecting.Close)
	kafkatest.SetProxy(t, "HTTP_PROXY", proxy.URL)
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "api-key=hunter2")

	for _, endpoint := range []string{elsewhere, redirecting.URL} {
		for _, isAccepted := range []bool{false, true} {
			leaks.Store(0)
			var log strings.Builder
			logger := slog.New(slog.NewTextHandler(&log, nil))
			tracing, err := NewTracing(TracingConfig{Endpoint: endpoint, SampleRatio: 1, AllowPlaintext: isAccepted, Logger: logger})
			require.NoError(t, err)
			_, span := tracing.tracer.Start(t.Context(), "call")
			span.End()
			require.NoError(t, tracing.Close(t.Context()))

			require.Equal(t, isAccepted, leaks.Load() > 0)
			require.NotContains(t, log.String(), "hunter2")
			if !isAccepted {
				require.Regexp(t, "OTEL_EXPORTER_OTLP_HEADERS .*unencrypted.*--allow-plain-token", log.String())
				require.Equal(t, endpoint != elsewhere, strings.Contains(log.String(), "redirects"))
			}
		}
	}
}
