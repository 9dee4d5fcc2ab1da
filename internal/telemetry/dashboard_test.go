package telemetry_test

import (
	"encoding/json"
	"os"
	"regexp"
	"testing"

	"github.com/goccy/go-yaml"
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

// metricsByRow returns, for each row of the Grafana dashboard from top to bottom, the metrics that its panels query.
func metricsByRow(t *testing.T) [][]string {
	t.Helper()
	content, err := os.ReadFile("../../deploy/grafana/coordsvc.json")
	require.NoError(t, err)
	var dashboard struct {
		Panels []struct {
			Type    string
			GridPos struct{ Y int }
			Targets []struct{ Expr string }
			Panels  []struct{ Targets []struct{ Expr string } } // the panels inside a collapsed row
		}
	}
	require.NoError(t, json.Unmarshal(content, &dashboard))

	var rows [][]string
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
		for _, target := range panel.Targets {
			rows[last] = append(rows[last], metricsIn(target.Expr)...)
		}
	}

	require.NotEmpty(t, rows)
	return rows
}

// Somebody who gets paged opens the dashboard next, and must find the alert's metric there.
func TestEveryMetricUsedByAnAlertHasADashboardPanel(t *testing.T) {
	shown := map[string]bool{}
	for _, row := range metricsByRow(t) {
		for _, name := range row {
			shown[name] = true
		}
	}

	content, err := os.ReadFile("../../deploy/prometheus/coordsvc.rules.yaml")
	require.NoError(t, err)
	var file struct {
		Groups []struct {
			Rules []struct{ Alert, Expr string }
		}
	}
	require.NoError(t, yaml.Unmarshal(content, &file))
	require.NotEmpty(t, file.Groups)

	for _, group := range file.Groups {
		require.NotEmpty(t, group.Rules)
		for _, rule := range group.Rules {
			names := metricsIn(rule.Expr)
			require.NotEmpty(t, names, rule.Alert)
			for _, name := range names {
				assert.True(t, shown[name], "%s uses %s, which has no panel", rule.Alert, name)
			}
		}
	}
}

func TestFirstDashboardRowShowsKafkaHealthMetrics(t *testing.T) {
	require.Subset(t, metricsByRow(t)[0], []string{
		"coordsvc_brokers",
		"coordsvc_quorum_up",
		"coordsvc_broker_disk_failed",
		"coordsvc_key_partitions",
	})
}
