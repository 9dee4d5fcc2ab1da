package app

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/coordsvc/coordsvc/internal/config"
)

// Check validates the settings and the files that they name, without opening any port or connection. If a setting or a
// file is invalid, Check returns the same error as Open. It also returns the warnings that Open would log about
// auth.policy-file and auth.oidc.subjects.
func Check(loaded *config.Loaded, build Build) (warnings []string, err error) {
	built, err := buildService(loaded, build, Network{}, slog.New(accessWarnings{slog.DiscardHandler, &warnings}))
	if err == nil {
		built.Close()
	}
	return warnings, err
}

// accessWarnings is a log handler that collects the warnings about the policy file and the subjects, and discards everything else.
type accessWarnings struct {
	slog.Handler

	found *[]string
}

func (accessWarnings) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn
}

func (w accessWarnings) WithAttrs([]slog.Attr) slog.Handler { return w }

func (w accessWarnings) Handle(_ context.Context, record slog.Record) error {
	attributes := make(map[string]string)
	for attribute := range record.Attrs {
		attributes[attribute.Key] = attribute.Value.String()
	}
	switch attributes["setting"] {
	case "auth.oidc.subjects":
		*w.found = append(*w.found, attributes["setting"]+": "+record.Message)
	case "auth.policy-file":
		*w.found = append(*w.found, fmt.Sprintf("%s: %s: %s", attributes["setting"], attributes["file"], record.Message))
	}
	return nil
}
