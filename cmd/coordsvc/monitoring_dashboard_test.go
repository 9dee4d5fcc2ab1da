package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A panel holds the fields of a Grafana panel that determine what it displays.
type panel struct {
	Type, Title string
	Panels      []panel // the panels inside a collapsed row
	Targets     []struct {
		Expr    string
		Instant bool
	}
	FieldConfig struct {
		Defaults struct {
			NoValue    string
			Mappings   []struct{ Options map[string]any }
			Thresholds struct {
				Steps []struct {
					Color string
					Value *float64
				}
			}
		}
	}
}

// readDashboard returns the panels of the Grafana dashboard in deploy/, with all dashboard variables set to "All". The
// argument jobs is a regular expression for the Prometheus jobs that "All" stands for.
func readDashboard(t *testing.T, jobs string) []panel {
	content, err := os.ReadFile("../../deploy/grafana/coordsvc.json")
	require.NoError(t, err)

	var dashboard struct {
		Panels     []panel
		Templating struct {
			List []struct{ Name, AllValue string }
		}
	}
	require.NoError(t, json.Unmarshal(content, &dashboard))

	text := strings.ReplaceAll(string(content), "$__rate_interval", "5m")
	for _, variable := range dashboard.Templating.List {
		text = strings.ReplaceAll(text, "$"+variable.Name, cmp.Or(variable.AllValue, jobs))
	}
	require.NoError(t, json.Unmarshal([]byte(text), &dashboard))

	return dashboard.Panels
}

// display returns the text and the color that a stat panel displays for a value.
func (p *panel) display(value float64) string {
	config := p.FieldConfig.Defaults
	if value == noSeries {
		return config.NoValue
	}

	text, color := fmt.Sprint(value), ""
	for _, step := range config.Thresholds.Steps {
		if step.Value == nil || value >= *step.Value {
			color = step.Color
		}
	}

	for _, mapping := range config.Mappings {
		if result, ok := mapping.Options[fmt.Sprint(value)].(map[string]any); ok {
			own, _ := result["color"].(string)
			text = result["text"].(string)
			color = cmp.Or(own, color)
		}
	}

	return strings.TrimSuffix(text+" "+color, " text")
}
