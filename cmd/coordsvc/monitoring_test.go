package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A tile is the expected state of a stat panel on the dashboard: its query result, and the text and color that it displays.
type tile struct {
	value float64
	shows string
}

const noSeries = -999

type tiles = map[string]tile

var (
	unknownTile = tile{-1, "Unknown"}
	emptyTile   = tile{noSeries, "Unknown"}

	healthyTiles = tiles{
		"Reachable brokers":              {3, "3 green"},
		"Unreachable brokers":            {0, "0 green"},
		"Controller quorum":              {1, "Up green"},
		"Brokers with a failed disk":     {0, "0 green"},
		"Failing coordinator partitions": {0, "0 green"},
		"Ready instances":                {1, "1 green"},
		"Instances not ready":            {0, "0 green"},
		"Failed calls":                   {0, "0 green"},
		"Versions":                       {2, "2"},
	}
)

// A monitoredScene describes a simulated cluster, and the alerts and dashboard tiles to expect for it.
type monitoredScene struct {
	layout democluster.Layout
	alias  bool   // if true, the bootstrap address is a load balancer that no broker advertises
	lastUp string // if set, coordsvc stops after 10 minutes, and the metric "up" continues with these values (promtool syntax)
	tiles  tiles  // only the tiles that differ from healthyTiles
	alerts string
}

func monitoredScenes() map[string]monitoredScene {
	healthy := democluster.Scene("staging")
	unreachable := healthy
	unreachable.Alter = advertiseWrongPorts

	ended := func(ready, notReady tile) tiles {
		return tiles{
			"Reachable brokers": emptyTile, "Unreachable brokers": emptyTile, "Controller quorum": emptyTile,
			"Brokers with a failed disk": emptyTile, "Failing coordinator partitions": emptyTile,
			"Ready instances": ready, "Instances not ready": notReady, "Failed calls": emptyTile, "Versions": {1, "1"},
		}
	}

	return map[string]monitoredScene{
		"healthy":                {layout: healthy},
		"behind a load balancer": {layout: healthy, alias: true},
		"a broker is down": {
			layout: democluster.Scene("one-down"), alerts: "BrokerUnreachable",
			tiles: tiles{"Reachable brokers": {2, "2 green"}, "Unreachable brokers": {1, "1 red"}},
		},
		"an outage": {
			layout: democluster.Scene("outage"), alerts: "BrokerUnreachable PartitionsWithoutCoordinator CommitsFail",
			tiles: tiles{"Reachable brokers": {2, "2 green"}, "Unreachable brokers": {1, "1 red"}, "Failing coordinator partitions": {3, "3 red"}},
		},
		"no quorum": {
			layout: democluster.Scene("no-quorum"), alerts: "NoQuorum PartitionsNotChecked",
			tiles: tiles{"Controller quorum": {0, "Lost red"}, "Failing coordinator partitions": unknownTile},
		},
		"advertised addresses are wrong": {
			layout: unreachable, alias: true, alerts: "BrokerUnreachable PartitionsNotChecked",
			tiles: tiles{"Reachable brokers": {1, "1 green"}, "Unreachable brokers": {3, "3 red"}, "Failing coordinator partitions": unknownTile},
		},
		"Kafka is gone": {
			layout: democluster.Scene("gone"), alerts: "Down NotReady",
			tiles: tiles{
				"Reachable brokers": {0, "0 red"}, "Unreachable brokers": {3, "3 red"}, "Controller quorum": unknownTile,
				"Brokers with a failed disk": unknownTile, "Failing coordinator partitions": unknownTile,
				"Ready instances": {0, "0 red"}, "Instances not ready": {1, "1 orange"}, "Failed calls": {1, "1 red"},
			},
		},
		"coordsvc is dead":        {layout: healthy, lastUp: "0x30", alerts: "Absent", tiles: ended(tile{0, "0 red"}, tile{1, "1 orange"})},
		"coordsvc is uninstalled": {layout: healthy, lastUp: "stale", tiles: ended(emptyTile, emptyTile)},
	}
}

func advertiseWrongPorts(_ int32, resp kafkawire.Response) {
	if m, ok := resp.(*kafkawire.MetadataResponse); ok {
		m.Brokers = slices.Clone(m.Brokers)
		for n := range m.Brokers {
			m.Brokers[n].Port = m.Brokers[n].NodeID
		}
	}
}

// A promObject is a YAML mapping in a test file for promtool.
type promObject = map[string]any

// targetLabels are the labels that Prometheus adds to the metrics of a scene, and to those of a healthy installation beside it.
type targetLabels struct{ scene, neighbor string }

var (
	withoutNamespaces = targetLabels{scene: `job="prod"`, neighbor: `job="staging"`}
	inTwoNamespaces   = targetLabels{scene: `namespace="eu",job="prod"`, neighbor: `namespace="us",job="prod"`}
)

// A recording maps each series to its values, in promtool's syntax.
type recording map[string]string

// withLabels returns the recording as input series for promtool, as if it came from a target with these labels.
func (r recording) withLabels(target string) (series []promObject) {
	for id, values := range r {
		name, labels, _ := strings.Cut(id, "{")
		labeled := fmt.Sprintf(`%s{%s,instance="a",%s`, name, target, cmp.Or(labels, "}"))
		series = append(series, promObject{"series": labeled, "values": values})
	}
	return series
}

// TestMonitoring checks the alert rules and dashboard queries in deploy/. It collects coordsvc's real metrics in several
// cluster states, and has promtool evaluate the rules and queries on them. A healthy installation and unrelated programs
// share the same Prometheus, and must not change the results.
func TestMonitoring(t *testing.T) {
	promtool := os.Getenv("COORDSVC_TEST_PROMTOOL")
	if promtool == "" {
		t.Skip("make test-alerts runs this test")
	}

	rules, err := filepath.Abs("../../deploy/prometheus/coordsvc.rules.yaml")
	require.NoError(t, err)

	healthy := monitoredScenes()["healthy"].scrape(t)
	unrelated := slices.Concat(
		recording{"up": "1x40", "go_goroutines": "30x40"}.withLabels(`job="prometheus"`),
		recording{"up": "0x40"}.withLabels(`job="node"`))

	for name, scene := range monitoredScenes() {
		t.Run(name, func(t *testing.T) {
			recorded := scene.scrape(t)

			var tests []promObject
			for _, labels := range []targetLabels{withoutNamespaces, inTwoNamespaces} {
				series := slices.Concat(recorded.withLabels(labels.scene), healthy.withLabels(labels.neighbor), unrelated)
				tests = append(tests, promObject{"interval": "1m", "input_series": series, "promql_expr_test": scene.checks(t, labels)})
			}

			content, err := json.Marshal(promObject{"rule_files": []string{rules}, "tests": tests})
			require.NoError(t, err)

			file := filepath.Join(t.TempDir(), "test.yaml")
			require.NoError(t, os.WriteFile(file, content, 0o600))

			output, err := exec.Command(promtool, "test", "rules", file).CombinedOutput()
			require.NoError(t, err, "%s", output)
		})
	}
}

// scrape runs a service, and once per simulated minute makes a lookup and reads the metrics.
func (scene monitoredScene) scrape(t *testing.T) recording {
	minutes, end := 20, ""
	if scene.lastUp != "" {
		minutes, end = 10, " stale"
	}

	samples := map[string][]string{}
	simulate(t, func(t *testing.T, n network) {
		s := n.startLayout(t, scene.layout)
		if scene.alias {
			s.useAlias()
		}
		s.serve(t)

		for minute := range minutes + 1 {
			time.Sleep(time.Minute)
			n.get(t, s.url+"/v1/coordinator?key=orders")

			_, metrics := n.get(t, s.admin+"/metrics")
			for line := range strings.Lines(metrics) {
				if blank := strings.LastIndexByte(line, ' '); line[0] != '#' && !isOfUnusedMethod(line) {
					id := line[:blank]
					missed := slices.Repeat([]string{"_"}, minute-len(samples[id]))
					samples[id] = append(append(samples[id], missed...), strings.TrimSpace(line[blank:]))
				}
			}
		}
	})

	recorded := recording{"up": fmt.Sprintf("1x%d %s", minutes, scene.lastUp)}
	for id, values := range samples {
		recorded[id] = strings.Join(values, " ") + end
	}

	return recorded
}

// isOfUnusedMethod reports whether a sample belongs to a method that scrape never calls. These series are always 0, and there
// are so many that they would double promtool's run time.
func isOfUnusedMethod(sample string) bool {
	return strings.Contains(sample, `method="`) && !strings.Contains(sample, `method="GetCoordinator"`)
}

// useAlias gives coordsvc a bootstrap address that leads to the first broker, as a load balancer does.
func (s *stage) useAlias() {
	const alias = "127.0.0.9:9092"

	dial := s.network.Dial
	s.brokers = "--kafka-brokers=" + alias
	s.network.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == alias {
			address = s.cluster.Addrs()[0]
		}
		return dial(ctx, network, address)
	}
}

// checks returns the queries that promtool should evaluate, with their expected results.
func (scene monitoredScene) checks(t *testing.T, labels targetLabels) (checks []promObject) {
	expect := func(query string, samples ...promObject) {
		checks = append(checks, promObject{"expr": query, "eval_time": "20m", "exp_samples": samples})
	}

	var alerts []promObject
	for name := range strings.FieldsSeq(scene.alerts) {
		alerts = append(alerts, promObject{"labels": fmt.Sprintf(`{%s,alertname="Coordsvc%s"}`, labels.scene, name), "value": 1})
	}
	expect(`group by (namespace, job, alertname) (ALERTS{alertstate="firing"})`, alerts...)

	shown := 0
	for _, p := range readDashboard(t, "prod|staging") {
		for _, each := range append(p.Panels, p) {
			for _, target := range each.Targets { // each query must be valid, and must not match the unrelated programs
				expect("(" + target.Expr + `) and on (job) up{job=~"prometheus|node"}`)
			}
		}
		if p.Type != "stat" {
			continue
		}

		shown++
		want := cmp.Or(scene.tiles[p.Title], healthyTiles[p.Title])
		assert.Equal(t, want.shows, p.display(want.value), p.Title)
		assert.True(t, p.Targets[0].Instant, "%s needs an instant query, or it would keep showing its last value", p.Title)

		query := fmt.Sprintf("sum((%s) unless on (namespace, job) up{%s})", p.Targets[0].Expr, labels.neighbor)
		expect(fmt.Sprintf("%s or vector(%d)", query, noSeries), promObject{"labels": "{}", "value": want.value})
	}
	assert.Len(t, healthyTiles, shown)

	return checks
}
