package telemetry

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Certificate describes a TLS certificate that is in use. Name ("server" or "kafka") and Cluster become label values.
type Certificate struct {
	Name     string
	Cluster  string
	NotAfter time.Time
}

// Certificates adds a metric with the expiry time of each certificate in use. Each scrape calls the given function, which
// must therefore be cheap.
func (m *Metrics) Certificates(list func() []Certificate) {
	labels := []string{"certificate"}
	if m.byCluster {
		labels = append(labels, "cluster")
	}
	m.registry.MustRegister(certificates{list, desc("certificate_not_after_seconds", "Expiry time of a certificate in use, as a Unix timestamp in seconds.", labels...), m.byCluster})
}

type certificates struct {
	list      func() []Certificate
	expiry    *prometheus.Desc
	byCluster bool
}

// Describe implements prometheus.Collector.
func (c certificates) Describe(ch chan<- *prometheus.Desc) { ch <- c.expiry }

// Collect implements prometheus.Collector.
func (c certificates) Collect(ch chan<- prometheus.Metric) {
	for _, cert := range c.list() {
		labels := []string{cert.Name}
		if c.byCluster {
			labels = append(labels, cert.Cluster)
		}
		scrape(ch).gauge(c.expiry, int(cert.NotAfter.Unix()), labels...)
	}
}
