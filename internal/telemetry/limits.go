package telemetry

import "github.com/prometheus/client_golang/prometheus"

// Limits lists the settings whose limits can make the server refuse a call. The metric limits_met_total has a series for
// each of them.
var Limits = []string{
	"limits.max-calls-in-flight", "limits.max-calls-memory", "limits.max-message-bytes", "limits.max-waiting-keys", "lookup.max-keys",
}

func newLimitMetrics(r *prometheus.Registry) *prometheus.CounterVec {
	met := prometheus.NewCounterVec(prometheus.CounterOpts{
		Namespace: namespace, Name: "limits_met_total",
		Help: "Calls that coordsvc rejected because of a limit, by the name of the setting.",
	}, []string{"setting"})
	for _, setting := range Limits {
		met.WithLabelValues(setting)
	}
	r.MustRegister(met)
	return met
}

// LimitMet counts a call that was rejected because it exceeded the limit in the named setting.
func (m *Metrics) LimitMet(setting string) { m.limits.WithLabelValues(setting).Inc() }
