package integration

import (
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

// A recorder keeps the events of one member or candidate.
type recorder struct {
	events capture.Events[member.Event]
}

func (r *recorder) allEvents() []member.Event { return r.events.All() }

// all returns the events of a kind.
func (r *recorder) all(kind member.EventKind) []member.Event {
	return r.events.Where(func(e member.Event) bool { return e.Kind == kind })
}

// last returns the last event of a kind, or the zero Event.
func (r *recorder) last(kind member.EventKind) member.Event { return capture.Last(r.all(kind)) }
