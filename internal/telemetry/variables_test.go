package telemetry

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIgnoredOTELVariablesAreLoggedWithoutTheirValues(t *testing.T) {
	var log strings.Builder
	logger := slog.New(slog.NewTextHandler(&log, nil))
	for _, variable := range ignoredVariables {
		t.Setenv(variable.name, "")
	}

	t.Setenv("OTEL_SERVICE_NAME", "honored")
	LogIgnoredVariables(logger)
	require.Empty(t, log.String())

	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://me:hunter2@otel:4317")
	t.Setenv("OTEL_TRACES_SAMPLER", "always_on")
	LogIgnoredVariables(logger)
	require.Regexp(t, `^.* OTEL_EXPORTER_OTLP_ENDPOINT="use tracing.endpoint" OTEL_TRACES_SAMPLER="use tracing.sample-ratio"\n$`, log.String())
	require.NotContains(t, log.String(), "hunter2")
}
