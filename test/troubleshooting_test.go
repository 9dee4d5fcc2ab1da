package test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const troubleshooting = "../docs/troubleshooting.md"

var (
	runbookParts = regexp.MustCompile(`(?s)^\n\*\*Meaning\.\*\* .+\n\*\*Impact\.\*\* .+\n\*\*Diagnosis\.\*\* .+\n\*\*Mitigation\.\*\* .+`)
	alertName    = regexp.MustCompile(`\bCoordsvc[A-Z]\w+`)
	// commandOrMetric matches what an alert's description tells the reader to run or to look at.
	commandOrMetric = regexp.MustCompile("`coordsvc [a-z -]+|coordsvc_[a-z_]+")
)

// TestAlertsHaveRunbooks checks that each alert links to a runbook. The runbook must have the parts in runbookParts, and
// the commands and metrics from the alert's description. The test also checks that docs/troubleshooting.md names only
// alerts that exist.
func TestAlertsHaveRunbooks(t *testing.T) {
	const publicPage = "https://github.com/coordsvc/coordsvc/blob/main/docs/troubleshooting.md"
	page, err := os.ReadFile(troubleshooting)
	require.NoError(t, err)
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
			alerts = append(alerts, rule.Alert)
			assert.Equal(t, publicPage+"#"+strings.ToLower(rule.Alert), rule.Annotations["runbook_url"], rule.Alert)
			_, rest, found := strings.Cut(string(page), "\n### "+rule.Alert+"\n")
			require.True(t, found, "%s needs a section in docs/troubleshooting.md", rule.Alert)
			runbook, _, _ := strings.Cut(rest, "\n##")
			assert.Regexp(t, runbookParts, runbook, rule.Alert)
			for _, hint := range commandOrMetric.FindAllString(rule.Annotations["description"], -1) {
				assert.Contains(t, runbook, hint, rule.Alert)
			}
		}
	}

	require.NotEmpty(t, alerts)
	require.Subset(t, alerts, alertName.FindAllString(string(page), -1))
}

// A link in a coordsvc message leads to the middle of docs/repairs.md, so the reader misses "Before you begin". A linked
// section must therefore have a "Conditions" paragraph that links back to "Before you begin".
func TestRepairInstructionsLinkToTheBeforeYouBeginSection(t *testing.T) {
	source, err := os.ReadFile("../service/internal/partitions/repairs.go")
	require.NoError(t, err)
	links := regexp.MustCompile(`repairs \+ "#([a-z-]+)`).FindAllStringSubmatch(string(source), -1)
	require.NotEmpty(t, links)
	require.Contains(t, sectionUnder(t, repairsPage, "before-you-begin"), "(#restore-the-quorum-first)")
	for _, link := range links {
		section := sectionUnder(t, repairsPage, link[1])

		// Each section must link to "Before you begin", which lists the steps to take before a repair. The section on
		// restoring the quorum is exempt, because it describes one of those steps.
		if link[1] != "restore-the-quorum-first" {
			assert.Regexp(t, `\*\*Conditions\.\*\* .*\(#before-you-begin\)`, section, link[1])
		}
	}
}
