package events

import (
	"errors"
	"log/slog"
	"slices"
	"testing"
)

func TestClosedFollowsTheEndOfATerm(t *testing.T) {
	cause := errors.New("the first cause")
	for name, c := range map[string]struct{ before, after []Kind }{
		"no term":          {before: []Kind{Syncing, Assigned}},
		"a finished term":  {before: []Kind{Leading, Resigned, LeadReturned}},
		"Lead is stopping": {before: []Kind{Leading, Resigned}, after: []Kind{LeadReturned}},
		"a running term":   {before: []Kind{Leading}, after: []Kind{Resigned, LeadReturned}},
	} {
		t.Run(name, func(t *testing.T) {
			var kinds []Kind
			var last Event
			closing := false
			em := New(Config{Logger: slog.New(slog.DiscardHandler), OnEvent: func(e Event) {
				kinds = append(kinds, e.Kind)
				last = e
				if closing && e.State != StateResigning && e.State != StateClosed {
					t.Errorf("got the state %s with %s after Close, want resigning or closed", e.State, e.Kind)
				}
			}})
			for _, kind := range c.before {
				em.Emit(Event{Kind: kind})
			}
			closing = true
			em.Close(cause)
			em.Close(errors.New("a later cause"))
			for _, kind := range c.after {
				em.Emit(Event{Kind: kind})
			}

			if want := slices.Concat(c.before, c.after, []Kind{Closed}); !slices.Equal(kinds, want) {
				t.Errorf("got the events %v, want %v", kinds, want)
			}
			if last.Err != cause || last.State != StateClosed {
				t.Errorf("got the cause %v and the state %s at the end, want %v and closed", last.Err, last.State, cause)
			}
		})
	}
}
