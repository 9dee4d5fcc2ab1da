package app

import (
	"encoding/json"
	"io"

	"github.com/coordsvc/coordsvc/internal/config"
)

// WriteSettings writes the settings as JSON, for /configz and for the command coordsvc config.
func WriteSettings(w io.Writer, entries []config.Entry) error {
	type row struct {
		Setting string `json:"setting"`
		Value   string `json:"value"`
		Source  string `json:"source"`
		SetBy   string `json:"setBy,omitempty"`
	}
	rows := make([]row, 0, len(entries))
	for _, e := range entries {
		rows = append(rows, row{e.Name(), e.Value, e.Origin.Source.String(), e.Origin.Name})
	}
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	return encoder.Encode(rows)
}
