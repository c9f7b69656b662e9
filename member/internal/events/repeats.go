package events

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
)

const (
	// repeatAfter is how long a cause is omitted once it has been logged.
	repeatAfter = time.Minute
	// maxCauses limits the records with one message in that time, because an error may quote each failed record.
	maxCauses = 5
)

// LimitRepeats returns a logger that passes each cause of a warning or an error to logger at most once a minute. The next
// record with the same message says how many were omitted.
func LimitRepeats(logger *slog.Logger) *slog.Logger {
	if _, isLimited := logger.Handler().(repeatLimiter); isLimited {
		return logger
	}
	return slog.New(repeatLimiter{logger.Handler(), &repeats{byMessage: make(map[string]*messageHistory)}})
}

// reportOmitted logs the counts that no later record has reported, if logger is a result of LimitRepeats.
func reportOmitted(logger *slog.Logger) {
	limiter, isLimited := logger.Handler().(repeatLimiter)
	if !isLimited {
		return
	}
	for _, last := range limiter.repeats.takeOmitted() {
		_ = last.handler.Handle(context.Background(), last.record) // slog.Logger ignores that error too
	}
}

// unlimitedKey marks the context of a record that is never omitted.
type unlimitedKey struct{}

type repeatLimiter struct {
	slog.Handler
	repeats *repeats
}

// Handle implements slog.Handler.
func (l repeatLimiter) Handle(ctx context.Context, record slog.Record) error {
	if record.Level < slog.LevelWarn || ctx.Value(unlimitedKey{}) != nil {
		return l.Handler.Handle(ctx, record)
	}
	omitted, admitted := l.repeats.admit(handledRecord{l.Handler, record.Clone()})
	if !admitted {
		return nil
	}
	return l.Handler.Handle(ctx, withOmitted(record, omitted))
}

// WithAttrs implements slog.Handler.
func (l repeatLimiter) WithAttrs(attrs []slog.Attr) slog.Handler {
	return repeatLimiter{l.Handler.WithAttrs(attrs), l.repeats}
}

// WithGroup implements slog.Handler.
func (l repeatLimiter) WithGroup(name string) slog.Handler {
	return repeatLimiter{l.Handler.WithGroup(name), l.repeats}
}

func withOmitted(record slog.Record, omitted int) slog.Record {
	if omitted > 0 {
		record = record.Clone()
		record.AddAttrs(slog.Int("omitted", omitted))
	}
	return record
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

// repeats remembers what was logged within repeatAfter. Messages are constants, so it stays small.
type repeats struct {
	mu        sync.Mutex
	byMessage map[string]*messageHistory
}

type messageHistory struct {
	logged      map[string]time.Time // when, by cause
	omitted     int
	lastOmitted handledRecord
}

// A handledRecord is a record, and the handler that has its other attributes.
type handledRecord struct {
	handler slog.Handler
	record  slog.Record
}

// admit reports whether to log a record now, and how many with its message were omitted before.
func (r *repeats) admit(next handledRecord) (omitted int, admitted bool) {
	cause := causeOf(next.record)
	r.mu.Lock()
	defer r.mu.Unlock()
	h := r.byMessage[next.record.Message]
	if h == nil {
		h = &messageHistory{logged: make(map[string]time.Time)}
		r.byMessage[next.record.Message] = h
	}
	maps.DeleteFunc(h.logged, func(_ string, at time.Time) bool { return time.Since(at) >= repeatAfter })
	_, isRepeat := h.logged[cause]
	if isRepeat || len(h.logged) >= maxCauses {
		h.omitted++
		h.lastOmitted = next
		return 0, false
	}
	omitted = h.omitted
	*h = messageHistory{logged: h.logged}
	h.logged[cause] = time.Now()
	return omitted, true
}

// takeOmitted returns the last omitted record of each message, with the count of the others.
func (r *repeats) takeOmitted() (records []handledRecord) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, message := range slices.Sorted(maps.Keys(r.byMessage)) {
		h := r.byMessage[message]
		if h.omitted > 0 {
			records = append(records, handledRecord{h.lastOmitted.handler, withOmitted(h.lastOmitted.record, h.omitted-1)})
			*h = messageHistory{logged: h.logged}
		}
	}
	return records
}
