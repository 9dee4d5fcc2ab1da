package app

import (
	"context"
	"log/slog"

	"github.com/coordsvc/coordsvc/internal/config"
)

// ownNames makes the log lines of a cluster name its settings as the user wrote them.
type ownNames struct {
	slog.Handler
	loaded *config.Loaded
}

// Handle implements [slog.Handler].
func (h ownNames) Handle(ctx context.Context, r slog.Record) error {
	named := slog.NewRecord(r.Time, r.Level, h.loaded.WrittenNames(r.Message), r.PC)
	r.Attrs(func(a slog.Attr) bool {
		named.AddAttrs(h.attr(a))
		return true
	})
	return h.Handler.Handle(ctx, named)
}

func (h ownNames) attr(a slog.Attr) slog.Attr {
	switch a.Key {
	case "setting": // programs may filter by it, so it stays a path
		return slog.String(a.Key, h.loaded.OwnNames(a.Value.String()))
	case "error":
		return slog.String(a.Key, h.loaded.WrittenNames(a.Value.String()))
	default:
		return a
	}
}

// WithAttrs implements [slog.Handler].
func (h ownNames) WithAttrs(attrs []slog.Attr) slog.Handler {
	named := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		named[i] = h.attr(a)
	}
	return ownNames{h.Handler.WithAttrs(named), h.loaded}
}

// WithGroup implements [slog.Handler].
func (h ownNames) WithGroup(name string) slog.Handler {
	return ownNames{h.Handler.WithGroup(name), h.loaded}
}
