package telemetry_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/telemetry"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

var goVersion = runtime.Version()

// orEmpty returns the sources with an empty source in place of each missing one.
func orEmpty(s telemetry.Sources) telemetry.Sources {
	fillIn(&s.Pool)
	fillIn(&s.Brokers)
	fillIn(&s.Finder)
	fillIn(&s.KeyPartitions)
	fillIn(&s.Health)
	fillIn(&s.Problems)
	return s
}

func fillIn[T any](source *func() T) {
	if *source == nil {
		*source = func() (empty T) { return empty }
	}
}

// metricsPage returns the text of /metrics for one cluster with the given data sources and certificates.
func metricsPage(t *testing.T, sources telemetry.Sources, certificates ...telemetry.Certificate) string {
	t.Helper()
	m := telemetry.NewMetrics(telemetry.Build{}, false)
	m.Cluster("").Collect(orEmpty(sources))
	m.Certificates(func() []telemetry.Certificate { return certificates })
	m.Ready(func() bool { return true })
	w := httptest.NewRecorder()
	m.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	require.Equal(t, 200, w.Code, w.Body.String())
	return w.Body.String()
}

func TestNumberOfPerBrokerSeriesIsBounded(t *testing.T) {
	series := func(all []pool.BrokerStatus) (lines []string) {
		for line := range strings.Lines(metricsPage(t, telemetry.Sources{Brokers: func() []pool.BrokerStatus { return all }})) {
			if strings.HasPrefix(line, "coordsvc_broker_connections{") || strings.HasPrefix(line, "coordsvc_broker_reachable{") {
				lines = append(lines, strings.TrimSpace(strings.TrimPrefix(line, "coordsvc_broker_")))
			}
		}
		return lines
	}
	require.Empty(t, series(nil))
	require.ElementsMatch(t, []string{
		`connections{node="7",state="in_use"} 2`, `connections{node="7",state="idle"} 4`, `reachable{node="7"} 1`,
		`connections{node="unknown",state="in_use"} 2`, `connections{node="unknown",state="idle"} 4`, `reachable{node="unknown"} 2`,
	}, series(brokersOf(7, -1, 7, -1)), "endpoints with the same node id must be merged, because a duplicate series fails the scrape")

	nodes := make([]int32, 2000)
	for i := range nodes {
		nodes[i] = int32(i)
	}
	lines := series(brokersOf(nodes...))
	require.Len(t, lines, 3*101)
	require.Contains(t, lines, `connections{node="99",state="idle"} 2`)
	require.Contains(t, lines, `connections{node="other",state="idle"} 3800`)
	require.Contains(t, lines, `reachable{node="other"} 1900`)
}

func TestMetricsOfARemovedBrokerAreNoLongerExported(t *testing.T) {
	all := brokersOf(1, 2)
	m := telemetry.NewMetrics(telemetry.Build{}, false)
	m.Cluster("").Collect(orEmpty(telemetry.Sources{Brokers: func() []pool.BrokerStatus { return all }}))
	scrape := func() string {
		w := httptest.NewRecorder()
		m.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		return w.Body.String()
	}
	require.Contains(t, scrape(), `node="2"`)
	all = brokersOf(1)
	require.NotContains(t, scrape(), `node="2"`)
}

func TestCertificateExpiryIsExportedOnlyIfThereIsACertificate(t *testing.T) {
	require.NotContains(t, metricsPage(t, telemetry.Sources{}), "certificate")
	ends := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	got := metricsPage(t, telemetry.Sources{}, telemetry.Certificate{Name: "server", NotAfter: ends})
	require.Contains(t, got, `coordsvc_certificate_not_after_seconds{certificate="server"} 1.893553445e+09`)
}

// All certificate series have a cluster label. It is empty for the server's certificate, which belongs to no cluster.
func TestMetricsAreLabeledWithTheClusterName(t *testing.T) {
	m := telemetry.NewMetrics(telemetry.Build{}, true)
	for _, name := range []string{"", "prod-eu", "staging"} {
		cluster := m.Cluster(name)
		cluster.Answered(kafkawire.KeyTypeGroup, make([]service.Result, len(name)))
		cluster.Collect(orEmpty(telemetry.Sources{
			Pool:    func() pool.Stats { return pool.Stats{Idle: len(name)} },
			Brokers: func() []pool.BrokerStatus { return brokersOf(1) },
		}))
	}
	m.Certificates(func() []telemetry.Certificate {
		return []telemetry.Certificate{{Name: "server", NotAfter: time.Unix(1, 0)}, {Name: "kafka", Cluster: "staging", NotAfter: time.Unix(2, 0)}}
	})

	w := httptest.NewRecorder()
	m.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))

	require.Equal(t, 200, w.Code)
	for _, line := range []string{
		`coordsvc_pool_connections{cluster="",state="idle"} 0`,
		`coordsvc_pool_connections{cluster="prod-eu",state="idle"} 7`,
		`coordsvc_broker_reachable{cluster="staging",node="1"} 1`,
		`coordsvc_keys_total{cluster="prod-eu",key_type="GROUP",outcome="FOUND"} 7`,
		`coordsvc_certificate_not_after_seconds{certificate="server",cluster=""} 1`,
		`coordsvc_certificate_not_after_seconds{certificate="kafka",cluster="staging"} 2`,
	} {
		require.Contains(t, w.Body.String(), line+"\n")
	}
}

// brokersOf builds one BrokerStatus for each node id, and marks them all as reachable.
func brokersOf(nodes ...int32) []pool.BrokerStatus {
	all := make([]pool.BrokerStatus, len(nodes))
	for i, node := range nodes {
		all[i] = pool.BrokerStatus{NodeID: node, Host: fmt.Sprint("kafka-", i), Port: 9092, Reachable: true, Open: 3, Idle: 2, InUse: 1}
	}
	return all
}
