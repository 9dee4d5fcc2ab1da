package telemetry

import (
	"context"
	"net"
	"strconv"

	"go.opentelemetry.io/otel/attribute"
	otelcodes "go.opentelemetry.io/otel/codes"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

var _ service.Tracer = (*Tracing)(nil)

// Traced implements service.Tracer.
func (t *Tracing) Traced(ctx context.Context) bool {
	return trace.SpanContextFromContext(ctx).IsSampled()
}

// Batch implements service.Tracer. It starts the span for a batch of lookups. A batch can serve many calls, but a span has
// only one parent, so the parent is the span of calls[0]. Links in both directions connect the batch's span with the span
// of each given call.
func (t *Tracing) Batch(ctx context.Context, calls []context.Context, keyType kafkawire.KeyType, keys int) (batch context.Context, done func([]service.Result)) {
	links := make([]trace.Link, len(calls))
	for i, call := range calls {
		links[i] = trace.Link{SpanContext: trace.SpanContextFromContext(call)}
	}
	parent := trace.ContextWithSpanContext(ctx, links[0].SpanContext)
	batch, span := t.tracer.Start(parent, "batch", trace.WithLinks(links...), trace.WithAttributes(
		attribute.String("coordsvc.key_type", keyType.String()), attribute.Int("coordsvc.keys", keys)))
	for _, call := range calls {
		trace.SpanFromContext(call).AddLink(trace.Link{SpanContext: span.SpanContext()})
	}
	return batch, func(results []service.Result) {
		failed := 0
		for i := range results {
			if results[i].Err != nil {
				failed++
			}
		}
		span.SetAttributes(attribute.Int("coordsvc.failed", failed))
		span.End()
	}
}

// Exchange implements service.Tracer.
func (t *Tracing) Exchange(batch context.Context) (done func(service.Exchange)) {
	_, span := t.tracer.Start(batch, "FindCoordinator", trace.WithSpanKind(trace.SpanKindClient))
	return func(e service.Exchange) {
		defer span.End()
		span.SetAttributes(
			attribute.Int("coordsvc.kafka.api_version", int(e.Version)), attribute.Int("coordsvc.kafka.node_id", int(e.Node)),
			attribute.Int("coordsvc.kafka.requests", e.Requests), attribute.Int("coordsvc.kafka.answered", e.Answered),
			attribute.Int("coordsvc.keys", e.Keys))

		if host, port, err := net.SplitHostPort(e.Broker); err == nil {
			span.SetAttributes(semconv.ServerAddress(host))
			if n, err := strconv.Atoi(port); err == nil {
				span.SetAttributes(semconv.ServerPort(n))
			}
		}

		if e.Err != nil {
			kind, text := other, "" // record the text only for the pool's errors, because other errors might quote a key
			if k := pool.KindOf(e.Err); k != 0 {
				kind, text = k.String(), e.Err.Error()
			}
			span.SetAttributes(semconv.ErrorTypeKey.String(kind))
			span.SetStatus(otelcodes.Error, text)
		}
	}
}
