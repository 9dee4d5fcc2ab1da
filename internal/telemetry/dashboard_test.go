package telemetry_test

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// histogramSuffix matches the suffixes that Prometheus adds to a histogram's name for its series.
var histogramSuffix = regexp.MustCompile(`_(bucket|sum|count)$`)

// metricsIn returns the metrics that a PromQL expression reads.
func metricsIn(expr string) []string {
	var names []string
	for _, series := range metricName.FindAllString(expr, -1) {
		names = append(names, histogramSuffix.ReplaceAllString(series, ""))
	}
	return names
}

type panelQuery struct{ Expr, LegendFormat string }

// queriesByRow returns, for each row of the Grafana dashboard from top to bottom, the queries of its panels.
func queriesByRow(t *testing.T) [][]panelQuery {
	t.Helper()
	content, err := os.ReadFile("../../deploy/grafana/coordsvc.json")
	require.NoError(t, err)
	var dashboard struct {
		Panels []struct {
			Type    string
			GridPos struct{ Y int }
			Targets []panelQuery
			Panels  []struct{ Targets []panelQuery } // the panels inside a collapsed row
		}
	}
	require.NoError(t, json.Unmarshal(content, &dashboard))

	var rows [][]panelQuery
	top := 0
	for _, panel := range dashboard.Panels {
		require.GreaterOrEqual(t, panel.GridPos.Y, top, "the file must list the panels from top to bottom")
		top = panel.GridPos.Y
		if panel.Type == "row" {
			rows = append(rows, nil)
		}
		require.NotEmpty(t, rows, "the dashboard must start with a row")

		last := len(rows) - 1
		for _, folded := range panel.Panels {
			panel.Targets = append(panel.Targets, folded.Targets...)
		}
		rows[last] = append(rows[last], panel.Targets...)
	}

	require.NotEmpty(t, rows)
	return rows
}

func metricsShownBy(queries []panelQuery) []string {
	var names []string
	for _, query := range queries {
		names = append(names, metricsIn(query.Expr)...)
	}
	return names
}

// Somebody who gets paged opens the dashboard next, and must find the alert's metric there.
func TestEveryMetricUsedByAnAlertHasADashboardPanel(t *testing.T) {
	shown := metricsShownBy(slices.Concat(queriesByRow(t)...))

	for alert, rule := range alertRules(t) {
		names := metricsIn(rule.Expr)
		require.NotEmpty(t, names, alert)
		assert.Subset(t, shown, names, "%s uses a metric that has no panel", alert)
	}
}

func TestEveryDashboardQueryHonorsTheSelectedNamespace(t *testing.T) {
	for _, query := range slices.Concat(queriesByRow(t)...) {
		assert.Contains(t, query.Expr, "$namespace")
		assert.Equal(t, strings.Count(query.Expr, "$job"), strings.Count(query.Expr, "$namespace"), query.Expr)
	}
}

// A panel may add up the traffic of all installations. But the names of jobs and clusters are not unique, and a latency
// percentile of all installations would hide a slow one.
func TestDashboardKeepsInstallationsApart(t *testing.T) {
	perInstallation := regexp.MustCompile(`by \([^)]*(job|cluster)|_seconds_bucket`)

	for _, query := range slices.Concat(queriesByRow(t)...) {
		if perInstallation.MatchString(query.Expr) {
			assertKeepsInstallationsApart(t, query.Expr)
			assert.Contains(t, query.LegendFormat, "{{namespace}} {{job}}", query.Expr)
		}
	}
}

func TestFirstDashboardRowShowsKafkaHealthMetrics(t *testing.T) {
	require.Subset(t, metricsShownBy(queriesByRow(t)[0]), []string{
		"coordsvc_brokers",
		"coordsvc_quorum_up",
		"coordsvc_broker_disk_failed",
		"coordsvc_key_partitions",
	})
}
