package telemetry

import (
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/grpc/codes"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// These are the values of the label "protocol", spelled as in the log.
const (
	GRPC = "gRPC"
	REST = "REST"
)

// durationBuckets are the histogram buckets for durations, in seconds. The smallest, 0.25 ms, suits a lookup on a broker
// in the same rack.
var durationBuckets = []float64{.00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30}

// grpcCodes is the number of gRPC status codes, which are numbered from 0 (OK).
const grpcCodes = codes.Unauthenticated + 1

type callMetrics struct {
	byMethod map[methodKey]*Calls
	others   *Calls // gRPC health and reflection
	inFlight prometheus.Gauge
	refused  *prometheus.CounterVec
}

// methodKey identifies a method and the protocol over which it is called. fullMethod is a name such as
// /coordsvc.v1.CoordinatorService/GetCoordinator.
type methodKey struct{ fullMethod, protocol string }

// Calls counts the calls of one method over one protocol.
type Calls struct {
	took     prometheus.Observer
	byCode   [grpcCodes]prometheus.Counter
	inFlight prometheus.Gauge
}

func newCallMetrics(r *prometheus.Registry) callMetrics {
	total := prometheus.NewCounterVec(prometheus.CounterOpts{
		Namespace: namespace, Name: "calls_total",
		Help: "Finished gRPC and REST calls, by gRPC status code. A FindCoordinators call is OK even if some of its keys failed; " +
			"see " + namespace + "_keys_total. The method \"other\" stands for gRPC health checks and reflection.",
	}, []string{"method", "protocol", "code"})
	duration := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Namespace: namespace, Name: "call_duration_seconds",
		Help:    "Duration of calls, including the time to receive the request body, but not the time to send the response.",
		Buckets: durationBuckets,
	}, []string{"method", "protocol"})
	m := callMetrics{
		byMethod: make(map[methodKey]*Calls),
		inFlight: prometheus.NewGauge(prometheus.GaugeOpts{
			Namespace: namespace, Name: "calls_in_flight", Help: "Calls that coordsvc is handling now.",
		}),
		refused: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: namespace, Name: "rest_refusals_total",
			Help: "HTTP requests that coordsvc rejected before they reached the API, for example because of a wrong path, method, header or body, by HTTP status.",
		}, []string{"status"}),
	}
	r.MustRegister(total, duration, m.inFlight, m.refused)

	count := func(method, protocol string) *Calls {
		c := &Calls{took: duration.WithLabelValues(method, protocol), inFlight: m.inFlight}
		for i := range c.byCode {
			c.byCode[i] = total.WithLabelValues(method, protocol, code.Code(i).String()) // spelled as in responses and logs
		}
		return c
	}
	service := coordsvcv1.CoordinatorService_ServiceDesc
	for _, method := range service.Methods {
		full := "/" + service.ServiceName + "/" + method.MethodName
		for _, protocol := range []string{GRPC, REST} {
			m.byMethod[methodKey{full, protocol}] = count(method.MethodName, protocol)
		}
	}
	m.others = count(other, GRPC)
	for status := range refusalStatuses {
		m.refused.WithLabelValues(strconv.Itoa(status))
	}
	m.refused.WithLabelValues(other)
	return m
}

// refusalStatuses are the HTTP statuses that get their own label value in rest_refusals_total.
var refusalStatuses = map[int]bool{
	http.StatusBadRequest: true, http.StatusUnauthorized: true, http.StatusForbidden: true, http.StatusNotFound: true,
	http.StatusMethodNotAllowed: true, http.StatusRequestTimeout: true, http.StatusLengthRequired: true,
	http.StatusRequestEntityTooLarge: true, http.StatusRequestURITooLong: true, http.StatusUnsupportedMediaType: true,
	http.StatusTooManyRequests: true, http.StatusRequestHeaderFieldsTooLarge: true, http.StatusInternalServerError: true,
	http.StatusNotImplemented: true, http.StatusServiceUnavailable: true,
}

// Calls returns the counters of a method and protocol. Unknown methods share counters.
func (m *Metrics) Calls(fullMethod, protocol string) *Calls {
	if c, ok := m.calls.byMethod[methodKey{fullMethod, protocol}]; ok {
		return c
	}
	return m.calls.others
}

// Begin counts the start of a call.
func (c *Calls) Begin() { c.inFlight.Inc() }

// End counts the end of a call.
func (c *Calls) End(answer codes.Code, took time.Duration) {
	c.inFlight.Dec()
	c.took.Observe(took.Seconds())
	c.Count(answer)
}

// Count counts a finished call, but doesn't record its duration.
func (c *Calls) Count(answer codes.Code) {
	if answer >= grpcCodes { // gRPC lets a handler return any number as its code
		answer = codes.Unknown
	}
	c.byCode[answer].Inc()
}

// Refused counts an HTTP request that was rejected before it reached the API.
func (m *Metrics) Refused(status int) {
	label := other
	if refusalStatuses[status] {
		label = strconv.Itoa(status)
	}
	m.calls.refused.WithLabelValues(label).Inc()
}
