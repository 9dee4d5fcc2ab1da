package app

import (
	"bytes"
	"encoding/json"

	"github.com/coordsvc/coordsvc/internal/config"
)

// SettingsJSON returns the settings as JSON, for /configz and for the command coordsvc config.
func SettingsJSON(entries []config.Entry) []byte {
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
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(rows) // can't fail, because the rows hold only strings and the writer is a buffer
	return text.Bytes()
}
