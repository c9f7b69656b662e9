package events

import (
	"context"
	"log/slog"
	"slices"
)

// NewDefaultLogger returns a logger that passes warnings and errors to whichever logger is slog.Default at the time.
func NewDefaultLogger() *slog.Logger {
	return slog.New(defaultHandler{target: func() slog.Handler { return slog.Default().Handler() }})
}

type adviceKey struct{}

// Advice returns the context for a warning that a healthy member can cause. The default logger drops it.
func Advice() context.Context { return context.WithValue(context.Background(), adviceKey{}, true) }

type defaultHandler struct {
	target func() slog.Handler
}

// Enabled implements slog.Handler.
func (h defaultHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn && ctx.Value(adviceKey{}) == nil && slog.Default().Enabled(ctx, level)
}

// Handle implements slog.Handler.
func (h defaultHandler) Handle(ctx context.Context, record slog.Record) error {
	return h.target().Handle(ctx, record)
}

// WithAttrs implements slog.Handler.
func (h defaultHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return defaultHandler{func() slog.Handler { return h.target().WithAttrs(slices.Clone(attrs)) }}
}

// WithGroup implements slog.Handler.
func (h defaultHandler) WithGroup(name string) slog.Handler {
	return defaultHandler{func() slog.Handler { return h.target().WithGroup(name) }}
}
