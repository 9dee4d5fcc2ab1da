package telemetry

import (
	"log/slog"
	"os"
)

const (
	onlyHTTP     = "set tracing.endpoint to a collector for OTLP over HTTP"
	onOrOff      = "set tracing.endpoint to turn tracing on, or leave it empty"
	fixedTimeout = "there is no setting for the timeout"
)

// ignoredVariables lists the standard OpenTelemetry environment variables that coordsvc ignores, and what to do instead.
// Some platforms set these variables in every container. If coordsvc honored them, it would send traces on those
// platforms without being asked to. The two PROTOCOL variables are ignored only in part (see below).
var ignoredVariables = []struct{ name, instead string }{
	{"OTEL_SDK_DISABLED", onOrOff},
	{"OTEL_TRACES_EXPORTER", onOrOff},
	{"OTEL_EXPORTER_OTLP_ENDPOINT", "use tracing.endpoint"},
	{"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "use tracing.endpoint"},
	// coordsvc always sends traces over HTTP, so the next two variables can't select another transport. They affect only the
	// encoding: if one is set to http/json, the exporter library sends JSON.
	{"OTEL_EXPORTER_OTLP_PROTOCOL", onlyHTTP},
	{"OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", onlyHTTP},
	{"OTEL_EXPORTER_OTLP_INSECURE", "use http:// or https:// in tracing.endpoint"},
	{"OTEL_EXPORTER_OTLP_TRACES_INSECURE", "use http:// or https:// in tracing.endpoint"},
	{"OTEL_EXPORTER_OTLP_TIMEOUT", fixedTimeout},
	{"OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", fixedTimeout},
	{"OTEL_TRACES_SAMPLER", "use tracing.sample-ratio"},
	{"OTEL_TRACES_SAMPLER_ARG", "use tracing.sample-ratio"},
	{"OTEL_PROPAGATORS", "send the W3C header traceparent"},
	{"OTEL_METRICS_EXPORTER", "scrape /metrics at admin.address"},
	{"OTEL_LOGS_EXPORTER", "collect standard error, and see log.format"},
}

// LogIgnoredVariables logs one warning that names the OpenTelemetry variables that are set, but that coordsvc ignores. It
// omits their values, which may be secret.
func LogIgnoredVariables(logger *slog.Logger) {
	var found []any
	for _, variable := range ignoredVariables {
		if os.Getenv(variable.name) != "" {
			found = append(found, slog.String(variable.name, variable.instead))
		}
	}

	if found != nil {
		logger.Warn("coordsvc ignores these OpenTelemetry variables", found...)
	}
}
