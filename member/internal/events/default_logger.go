package events

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
)

const (
	// repeatAfter is how long the default logger drops a cause that it has logged.
	repeatAfter = time.Minute
	// maxCauses limits the records with one message in that time, because an error may quote each failed record.
	maxCauses = 5
)

// NewDefaultLogger returns a logger that passes warnings and errors to whichever logger is slog.Default at the
// time, and each cause at most once a minute.
func NewDefaultLogger() *slog.Logger {
	return slog.New(defaultHandler{
		target: func() slog.Handler { return slog.Default().Handler() },
		recent: &recentCauses{byMessage: make(map[string][]loggedCause)},
	})
}

type adviceKey struct{}

// Advice returns the context for a warning that a healthy member can cause. The default logger drops it.
func Advice() context.Context { return context.WithValue(context.Background(), adviceKey{}, true) }

type defaultHandler struct {
	target func() slog.Handler
	recent *recentCauses
}

// Enabled implements slog.Handler.
func (h defaultHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn && ctx.Value(adviceKey{}) == nil && slog.Default().Enabled(ctx, level)
}

// Handle implements slog.Handler.
func (h defaultHandler) Handle(ctx context.Context, record slog.Record) error {
	if !h.recent.admit(record.Message, causeOf(record)) {
		return nil
	}
	return h.target().Handle(ctx, record)
}

// WithAttrs implements slog.Handler.
func (h defaultHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return defaultHandler{func() slog.Handler { return h.target().WithAttrs(slices.Clone(attrs)) }, h.recent}
}

// WithGroup implements slog.Handler.
func (h defaultHandler) WithGroup(name string) slog.Handler {
	return defaultHandler{func() slog.Handler { return h.target().WithGroup(name) }, h.recent}
}

// causeOf returns a record's topic and error. It omits the error's numbers, such as offsets and ports.
func causeOf(record slog.Record) (cause string) {
	for attr := range record.Attrs {
		switch attr.Key {
		case "topic":
			cause += attr.Value.String()
		case "err":
			cause += strings.Join(strings.FieldsFunc(attr.Value.String(), unicode.IsDigit), "")
		}
	}
	return cause
}

// recentCauses are the causes that were logged within repeatAfter. Messages are constants, so it stays small.
type recentCauses struct {
	mu        sync.Mutex
	byMessage map[string][]loggedCause
}

type loggedCause struct {
	cause string
	at    time.Time
}

// admit reports whether to log a cause now.
func (r *recentCauses) admit(message, cause string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	logged := slices.DeleteFunc(r.byMessage[message], func(l loggedCause) bool { return time.Since(l.at) >= repeatAfter })
	repeats := slices.ContainsFunc(logged, func(l loggedCause) bool { return l.cause == cause })
	admitted := !repeats && len(logged) < maxCauses
	if admitted {
		logged = append(logged, loggedCause{cause, time.Now()})
	}
	r.byMessage[message] = logged
	return admitted
}
