package test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/stretchr/testify/require"
)

const troubleshooting = "../docs/troubleshooting.md"

// alertRow finds the anchor and the name in a row that has a meaning and a first step.
var alertRow = regexp.MustCompile("(?m)^\\| <a id=\"(\\w+)\"></a>`(\\w+)` \\| [^|]+ \\| [^|]+ \\|$")

// TestAlertsHaveRunbooks checks that each alert links to its own row, and that each row has an alert.
func TestAlertsHaveRunbooks(t *testing.T) {
	const publicPage = "https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md"
	page, err := os.ReadFile(troubleshooting)
	require.NoError(t, err)
	var rows []string
	for _, row := range alertRow.FindAllStringSubmatch(string(page), -1) {
		anchor, alert := row[1], row[2]
		require.Equal(t, strings.ToLower(alert), anchor)
		rows = append(rows, alert)
	}

	content, err := os.ReadFile("../deploy/prometheus/coordsvc.rules.yaml")
	require.NoError(t, err)
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert       string
				Annotations map[string]string
			}
		}
	}
	require.NoError(t, yaml.Unmarshal(content, &file))
	var alerts []string
	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			require.Equal(t, publicPage+"#"+strings.ToLower(rule.Alert), rule.Annotations["runbook_url"], rule.Alert)
			alerts = append(alerts, rule.Alert)
		}
	}
	require.NotEmpty(t, alerts)
	require.ElementsMatch(t, alerts, rows, "each alert needs one row in docs/troubleshooting.md")
}

// TestRepairsKeepTheirHeadings guards the headings that messages of the program name.
func TestRepairsKeepTheirHeadings(t *testing.T) {
	require.Subset(t, anchorsOf(t, troubleshooting), []string{
		"add-replicas-to-an-internal-topic",
		"replace-a-broker-that-is-gone-for-good",
		"repair-a-failed-disk",
		"partitions-were-added-to-an-internal-topic",
	})
}
