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
	expiry := desc("certificate_not_after_seconds", "Expiry time of a certificate in use, as a Unix timestamp in seconds.", labels...)

	m.registry.MustRegister(prometheus.CollectorFunc(func(ch chan<- prometheus.Metric) {
		for _, cert := range list() {
			values := []string{cert.Name, cert.Cluster}
			scrape(ch).gauge(expiry, int(cert.NotAfter.Unix()), values[:len(labels)]...)
		}
	}))
}
