package telemetry

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

// found is the value of the label "outcome" for a key whose coordinator was found.
const found = "FOUND"

// ClusterMetrics holds the metrics of one Kafka cluster. It implements service.Observer.
type ClusterMetrics struct {
	registry     prometheus.Registerer
	types        map[kafkawire.KeyType]*typeMetrics
	requestKeys  prometheus.Histogram
	exchange     prometheus.Histogram
	failures     map[pool.ErrorKind]prometheus.Counter
	acquireWait  prometheus.Histogram
	acquireFails prometheus.Counter
}

var _ service.Observer = (*ClusterMetrics)(nil)

// typeMetrics holds the counters for one key type.
type typeMetrics struct {
	found    prometheus.Counter
	byReason map[service.Reason]prometheus.Counter
	other    prometheus.Counter
	retries  prometheus.Counter
}

func newClusterMetrics(r prometheus.Registerer) *ClusterMetrics {
	keys := prometheus.NewCounterVec(prometheus.CounterOpts{
		Namespace: namespace, Name: "keys_total",
		Help: "Keys that coordsvc looked up, by outcome: " + found + " or the reason of the error. Reasons without their own label value count as \"other\".",
	}, []string{"key_type", "outcome"})
	retries := prometheus.NewCounterVec(prometheus.CounterOpts{
		Namespace: namespace, Name: "key_retries_total",
		Help: "Keys that coordsvc sent to Kafka again after a retriable error or because a broker was slow.",
	}, []string{"key_type"})
	failures := prometheus.NewCounterVec(prometheus.CounterOpts{
		Namespace: namespace, Name: "exchange_failures_total",
		Help: "Batches of lookups that got no valid response from a broker, by kind of failure. Error codes in a valid response don't count.",
	}, []string{"kind"})
	m := &ClusterMetrics{
		registry: r,
		types:    make(map[kafkawire.KeyType]*typeMetrics),
		failures: make(map[pool.ErrorKind]prometheus.Counter),
		requestKeys: prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: namespace, Name: "kafka_request_keys",
			Help:    "Keys per FindCoordinator request. Always 1 for brokers older than Kafka 3.0.",
			Buckets: []float64{1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 10_000},
		}),
		exchange: prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: namespace, Name: "exchange_duration_seconds",
			Help:    "Broker latency: the time from sending a batch of lookups until its last response arrives or the batch fails.",
			Buckets: durationBuckets,
		}),
		acquireWait: prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: namespace, Name: "acquire_wait_seconds",
			Help:    "Time that batches of lookups waited for a connection, including the batches that never got one.",
			Buckets: []float64{.0001, .001, .01, .1, .5, 1, 2, 5},
		}),
		acquireFails: prometheus.NewCounter(prometheus.CounterOpts{
			Namespace: namespace, Name: "acquire_failures_total",
			Help: "Batches of lookups that could not get a connection.",
		}),
	}
	r.MustRegister(keys, retries, failures, m.requestKeys, m.exchange, m.acquireWait, m.acquireFails)

	for _, t := range []kafkawire.KeyType{kafkawire.KeyTypeGroup, kafkawire.KeyTypeTransaction, kafkawire.KeyTypeShare} {
		name := t.String()
		tm := &typeMetrics{
			found:    keys.WithLabelValues(name, found),
			byReason: make(map[service.Reason]prometheus.Counter),
			other:    keys.WithLabelValues(name, other),
			retries:  retries.WithLabelValues(name),
		}
		for _, c := range service.Contracts() {
			tm.byReason[c.Reason] = keys.WithLabelValues(name, string(c.Reason))
		}
		m.types[t] = tm
	}
	for kind := pool.Unreachable; kind.String() != pool.ErrorKind(0).String(); kind++ {
		m.failures[kind] = failures.WithLabelValues(kind.String())
	}
	m.failures[0] = failures.WithLabelValues(other)
	return m
}

// Acquired implements service.Observer.
func (m *ClusterMetrics) Acquired(waited time.Duration, got bool) {
	m.acquireWait.Observe(waited.Seconds())
	if !got {
		m.acquireFails.Inc()
	}
}

// Exchanged implements service.Observer.
func (m *ClusterMetrics) Exchanged(e service.Exchange) {
	m.exchange.Observe(e.Took.Seconds())
	if e.Requests > 0 {
		each := float64(e.Keys) / float64(e.Requests)
		for range e.Requests {
			m.requestKeys.Observe(each)
		}
	}
	if e.Err != nil {
		m.failures[pool.KindOf(e.Err)].Inc()
	}
}

// Retried implements service.Observer.
func (m *ClusterMetrics) Retried(t kafkawire.KeyType, keys int) {
	m.types[t].retries.Add(float64(keys))
}

// Answered implements service.Observer.
func (m *ClusterMetrics) Answered(t kafkawire.KeyType, results []service.Result) {
	tm := m.types[t]
	good := 0
	for i := range results {
		e := results[i].Err
		if e == nil {
			good++
			continue
		}
		if counter, ok := tm.byReason[e.Reason]; ok {
			counter.Inc()
		} else {
			tm.other.Inc()
		}
	}
	tm.found.Add(float64(good))
}
