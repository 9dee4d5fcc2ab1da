package app

import (
	"context"
	"log/slog"
)

// ownNames makes the log lines of a named cluster name its own settings.
type ownNames struct {
	slog.Handler
	rename func(string) string
}

// Handle implements [slog.Handler].
func (h ownNames) Handle(ctx context.Context, r slog.Record) error {
	named := slog.NewRecord(r.Time, r.Level, h.rename(r.Message), r.PC)
	r.Attrs(func(a slog.Attr) bool {
		named.AddAttrs(h.attr(a))
		return true
	})
	return h.Handler.Handle(ctx, named)
}

func (h ownNames) attr(a slog.Attr) slog.Attr {
	if a.Key == "setting" || a.Key == "error" {
		return slog.String(a.Key, h.rename(a.Value.String()))
	}
	return a
}

// WithAttrs implements [slog.Handler].
func (h ownNames) WithAttrs(attrs []slog.Attr) slog.Handler {
	named := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		named[i] = h.attr(a)
	}
	return ownNames{h.Handler.WithAttrs(named), h.rename}
}

// WithGroup implements [slog.Handler].
func (h ownNames) WithGroup(name string) slog.Handler {
	return ownNames{h.Handler.WithGroup(name), h.rename}
}
