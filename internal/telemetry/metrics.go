package telemetry

import (
	"net/http"
	"runtime"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// namespace is the prefix of coordsvc's own metrics.
const namespace = "coordsvc"

// other is the catch-all label value, which keeps the number of series bounded.
const other = "other"

// Metrics holds the metrics of one instance of coordsvc.
type Metrics struct {
	registry  *prometheus.Registry
	calls     callMetrics
	limits    *prometheus.CounterVec
	byCluster bool
}

// Build identifies the version and the commit from which the binary was built.
type Build struct{ Version, Commit string }

// NewMetrics creates the metrics for calls, limits, the build, the Go runtime and the process. The methods Cluster,
// Certificates and Ready add the rest. If byCluster is true, the metrics of each Kafka cluster get the label "cluster".
func NewMetrics(build Build, byCluster bool) *Metrics {
	m := &Metrics{registry: prometheus.NewRegistry(), byCluster: byCluster}
	m.calls = newCallMetrics(m.registry)
	m.limits = newLimitMetrics(m.registry)
	info := prometheus.NewGauge(prometheus.GaugeOpts{
		Namespace: namespace, Name: "build_info",
		Help: "Always 1. The labels identify the running version of coordsvc.",
		ConstLabels: prometheus.Labels{
			"version": build.Version, "commit": build.Commit, "go_version": runtime.Version(),
		},
	})
	info.Set(1)
	m.registry.MustRegister(info, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

// maxConcurrentScrapes limits concurrent scrapes. Any further scrape gets a 503.
const maxConcurrentScrapes = 4

// Handler serves the metrics to Prometheus. If collecting one metric fails, it still serves the rest.
func (m *Metrics) Handler() http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{
		ErrorHandling:       promhttp.ContinueOnError,
		MaxRequestsInFlight: maxConcurrentScrapes,
	})
}

// Ready adds the metric coordsvc_ready, which calls the given function on each scrape.
func (m *Metrics) Ready(ready func() bool) {
	m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Namespace: namespace, Name: "ready",
		Help: "1 if the instance is ready, and 0 otherwise. An instance is ready if a broker has responded recently, its bootstrap addresses lead to one cluster, and it isn't shutting down.",
	}, func() float64 { return float64(oneIf(ready())) }))
}

// Cluster creates the metrics of a Kafka cluster. name is "" for an unnamed cluster.
func (m *Metrics) Cluster(name string) *ClusterMetrics {
	var registry prometheus.Registerer = m.registry
	if m.byCluster {
		registry = prometheus.WrapRegistererWith(prometheus.Labels{"cluster": name}, registry)
	}
	return newClusterMetrics(registry)
}
