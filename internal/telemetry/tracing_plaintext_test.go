package telemetry

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func TestRedirectTakesTheCollectorsHeadersOffThisMachineOnlyWithConsent(t *testing.T) {
	var leaks atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { leaks.Add(1) }))
	t.Cleanup(proxy.Close)
	collector := httptest.NewServer(http.RedirectHandler(kafkatest.BehindProxy(t, "http"), http.StatusTemporaryRedirect))
	t.Cleanup(collector.Close)
	kafkatest.SetProxy(t, "HTTP_PROXY", proxy.URL)
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "api-key=hunter2")

	for _, isAccepted := range []bool{false, true} {
		tracing, err := NewTracing(TracingConfig{Endpoint: collector.URL, SampleRatio: 1, AllowPlaintext: isAccepted, Logger: slog.New(slog.DiscardHandler)})
		require.NoError(t, err)
		_, span := tracing.tracer.Start(t.Context(), "call")
		span.End()
		_ = tracing.Close(t.Context()) // it reports the refused delivery

		require.Equal(t, isAccepted, leaks.Load() > 0)
	}
}
