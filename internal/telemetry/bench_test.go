//go:build unix

package telemetry_test

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/telemetry"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service"
)

// modes lists the telemetry configurations that the benchmarks compare. "off" has neither metrics nor tracing, and "metrics"
// is the default of coordsvc serve.
var modes = []struct {
	name    string
	unseen  bool
	tracing bool
	ratio   float64
}{
	{name: "off", unseen: true},
	{name: "metrics"},
	{name: "metrics+tracing=0.01", tracing: true, ratio: 0.01},
	{name: "metrics+tracing=1", tracing: true, ratio: 1},
}

// BenchmarkCall measures concurrent gRPC lookups of one key, against stub brokers in the same process. cpu-µs/op is the
// CPU time of the whole process, including clients and brokers. On a busy machine it is steadier than wall time. There is
// one sub-benchmark per telemetry mode; compare them with benchstat -col /mode.
func BenchmarkCall(b *testing.B) { benchmark(b, keysOf(1)) }

// BenchmarkBatch is BenchmarkCall with 1,000 keys.
func BenchmarkBatch(b *testing.B) { benchmark(b, keysOf(1000)) }

func benchmark(b *testing.B, keys []string) {
	for _, mode := range modes {
		b.Run("mode="+mode.name, func(b *testing.B) {
			o := options{noMetrics: mode.unseen, logTo: io.Discard}
			if mode.tracing {
				tracing, err := telemetry.NewTracing(telemetry.TracingConfig{SampleRatio: mode.ratio, Exporter: discardExporter{}})
				require.NoError(b, err)
				defer func() { require.NoError(b, tracing.Close(context.Background())) }()
				o.tracing = tracing
			}
			r := start(b, o)
			req := &coordsvcv1.FindCoordinatorsRequest{Keys: keys}

			b.SetParallelism(16)
			b.ReportAllocs()
			used := testenv.CPUTime(b)
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					if _, err := r.grpc.FindCoordinators(context.Background(), req); err != nil {
						b.Error(err)
						return
					}
				}
			})
			b.StopTimer()

			b.ReportMetric(float64((testenv.CPUTime(b)-used).Microseconds())/float64(b.N), "cpu-µs/op")
			for _, stub := range r.stubs {
				stub.Forget()
			}
		})
	}
}

// BenchmarkTelemetryOverhead measures how much CPU time telemetry adds to a lookup of one key, in percent. It alternates
// between rounds of 100 calls with and without telemetry, so that other load on the machine affects both equally. It reports
// the median, the mean and the standard error over b.N pairs of rounds.
func BenchmarkTelemetryOverhead(b *testing.B) {
	const calls = 100
	req := &coordsvcv1.FindCoordinatorsRequest{Keys: keysOf(1)}
	round := func(b *testing.B, r *rig) float64 {
		used := testenv.CPUTime(b)
		for range calls {
			if _, err := r.grpc.FindCoordinators(context.Background(), req); err != nil {
				b.Fatal(err)
			}
		}
		return float64(testenv.CPUTime(b) - used)
	}

	for _, mode := range modes[1:] {
		b.Run("mode="+mode.name, func(b *testing.B) {
			o := options{logTo: io.Discard}
			if mode.tracing {
				tracing, err := telemetry.NewTracing(telemetry.TracingConfig{SampleRatio: mode.ratio, Exporter: discardExporter{}})
				require.NoError(b, err)
				defer func() { require.NoError(b, tracing.Close(context.Background())) }()
				o.tracing = tracing
			}
			unseen, seen := start(b, options{noMetrics: true, logTo: io.Discard}), start(b, o)
			round(b, unseen)
			round(b, seen)

			var more []float64
			b.ResetTimer()
			for n := range b.N {
				var without, with float64
				if n%2 == 0 {
					without, with = round(b, unseen), round(b, seen)
				} else {
					with, without = round(b, seen), round(b, unseen)
				}
				more = append(more, 100*(with-without)/without)
			}
			b.StopTimer()

			var sum, squares float64
			for _, x := range more {
				sum += x
			}
			mean := sum / float64(len(more))
			for _, x := range more {
				squares += (x - mean) * (x - mean)
			}
			slices.Sort(more)
			b.ReportMetric(more[len(more)/2], "%-median")
			b.ReportMetric(mean, "%-mean")
			b.ReportMetric(math.Sqrt(squares)/float64(len(more)), "%-error")

			for _, r := range []*rig{unseen, seen} {
				for _, stub := range r.stubs {
					stub.Forget()
				}
			}
		})
	}
}

func keysOf(n int) []string {
	keys := make([]string, n)
	for i := range keys {
		keys[i] = "orders-" + time.Duration(i).String()
	}
	return keys
}

// BenchmarkHooks measures only the metrics and tracing code that runs during a lookup of one key, without the lookup itself.
func BenchmarkHooks(b *testing.B) {
	b.Run("metrics", func(b *testing.B) {
		m := telemetry.NewMetrics(telemetry.Build{}, false)
		cluster, results := m.Cluster(""), []service.Result{{Key: "orders"}}
		b.ReportAllocs()
		for b.Loop() {
			calls, start := m.Calls("/"+getMethod, telemetry.GRPC), time.Now()
			calls.Begin()
			cluster.Acquired(time.Since(time.Now()), true)
			began := time.Now()
			cluster.Exchanged(service.Exchange{Version: 6, Broker: "kafka-1.example:9092", Keys: 1, Requests: 1, Answered: 1, Took: time.Since(began)})
			cluster.Answered(kafkawire.KeyTypeGroup, results)
			calls.End(codes.OK, time.Since(start))
		}
	})

	for _, ratio := range []float64{0, 0.01, 1} {
		b.Run(fmt.Sprint("tracing=", ratio), func(b *testing.B) {
			tracing, err := telemetry.NewTracing(telemetry.TracingConfig{SampleRatio: ratio, Exporter: discardExporter{}})
			require.NoError(b, err)
			defer func() { require.NoError(b, tracing.Close(context.Background())) }()
			caller := metadata.NewIncomingContext(b.Context(), metadata.Pairs("user-agent", "grpc-go/1.85.0", "x-request-id", "mine"))

			b.ReportAllocs()
			for b.Loop() {
				ctx, span := tracing.Call(caller, "/"+getMethod, telemetry.GRPC, "mine")
				if tracing.Traced(ctx) {
					span.Asked("GROUP", 1)
					batch, done := tracing.Batch(context.Background(), []context.Context{ctx}, kafkawire.KeyTypeGroup, 1)
					tracing.Exchange(batch)(service.Exchange{Version: 6, Broker: "kafka-1.example:9092", Keys: 1, Requests: 1, Answered: 1})
					done(nil)
				}
				span.End(codes.OK, "")
			}
		})
	}
}

// discardExporter lets a benchmark measure the cost of tracing without the cost of sending the spans anywhere.
type discardExporter struct{}

func (discardExporter) ExportSpans(context.Context, []sdktrace.ReadOnlySpan) error { return nil }
func (discardExporter) Shutdown(context.Context) error                             { return nil }
