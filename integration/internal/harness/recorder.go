package harness

import (
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

// A Recorder keeps the events of one member or candidate.
type Recorder struct {
	Events capture.Events[member.Event]
}

// AllEvents returns the events in order.
func (r *Recorder) AllEvents() []member.Event { return r.Events.All() }

// All returns the events of a kind.
func (r *Recorder) All(kind member.EventKind) []member.Event {
	return r.Events.Where(func(e member.Event) bool { return e.Kind == kind })
}

// Last returns the last event of a kind, or the zero Event.
func (r *Recorder) Last(kind member.EventKind) member.Event { return capture.Last(r.All(kind)) }
