package telemetry

import (
	"log/slog"
	"net/url"
	"os"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// readHeaders reads the HTTP headers for the trace collector from OpenTelemetry's environment variables. Besides
// name=value, it accepts HTTP's own form, "name: value". It returns nil if there are no headers.
func readHeaders(logger *slog.Logger) map[string]string {
	const all, traces = "OTEL_EXPORTER_OTLP_HEADERS", "OTEL_EXPORTER_OTLP_TRACES_HEADERS"
	variable := all
	if os.Getenv(traces) != "" {
		variable = traces
	}

	var headers map[string]string
	for i, entry := range strings.Split(os.Getenv(variable), ",") {
		if strings.TrimSpace(entry) == "" {
			continue // a stray comma
		}
		name, value, ok := readHeader(entry)
		if !ok {
			logger.Warn("a header for the collector is not name=value; coordsvc ignores it", "variable", variable, "entry", i+1)
			continue
		}
		if headers == nil {
			headers = map[string]string{}
		}
		headers[name] = value
	}
	return headers
}

func readHeader(entry string) (name, value string, ok bool) {
	for _, separator := range []string{"=", ":"} {
		name, value, _ = strings.Cut(entry, separator)
		name = strings.TrimSpace(name)
		if name == strings.TrimSpace(entry) || !httpguts.ValidHeaderFieldName(name) {
			continue
		}
		unescaped, err := url.PathUnescape(value)
		if err != nil {
			unescaped = value // the value is not URL-encoded, and contains a literal percent sign
		}
		value = strings.TrimSpace(unescaped)
		return name, value, httpguts.ValidHeaderFieldValue(value)
	}
	return "", "", false
}
