package app

import (
	"context"
	"log/slog"

	"github.com/coordsvc/coordsvc/internal/config"
)

// settingNamesHandler rewrites the setting names in a cluster's log lines to the names that the user wrote, such as
// clusters.NAME.tls.ca-file instead of kafka.tls.ca-file.
type settingNamesHandler struct {
	slog.Handler
	loaded *config.Loaded
}

// Handle implements [slog.Handler].
func (h settingNamesHandler) Handle(ctx context.Context, r slog.Record) error {
	named := slog.NewRecord(r.Time, r.Level, h.loaded.WrittenNames(r.Message), r.PC)
	r.Attrs(func(a slog.Attr) bool {
		named.AddAttrs(h.attr(a))
		return true
	})
	return h.Handler.Handle(ctx, named)
}

func (h settingNamesHandler) attr(a slog.Attr) slog.Attr {
	switch a.Key {
	case "setting":
		// Programs may filter the log by the attribute "setting". So use coordsvc's name for the setting, even if the user
		// wrote another name in a Kafka properties file.
		return slog.String(a.Key, h.loaded.OwnNames(a.Value.String()))
	case "error":
		return slog.String(a.Key, h.loaded.WrittenNames(a.Value.String()))
	default:
		return a
	}
}

// WithAttrs implements [slog.Handler].
func (h settingNamesHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	named := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		named[i] = h.attr(a)
	}
	return settingNamesHandler{h.Handler.WithAttrs(named), h.loaded}
}

// WithGroup implements [slog.Handler].
func (h settingNamesHandler) WithGroup(name string) slog.Handler {
	return settingNamesHandler{h.Handler.WithGroup(name), h.loaded}
}
