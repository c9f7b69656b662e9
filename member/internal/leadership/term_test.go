package leadership

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/safecall"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

var info = Info{Group: "g", Member: "m", Generation: 7}

// newTerm returns a term that is canceled after the given time. Its lease lasts 90 hours.
func newTerm(t *testing.T, lasts time.Duration, emitted *[]events.Event) *Term {
	term := New(t.Context(), info, func(e events.Event) { *emitted = append(*emitted, e) })
	term.Bind(Binding{Lease: lease.New(kgox.Settings{Session: 100 * time.Hour, Rebalance: 100 * time.Hour}, time.Now())})
	time.AfterFunc(lasts, func() { term.Cancel(lease.ErrLost) })
	return term
}

var errPanicked = errors.New("panicked")

func panicked(string, any) error { return errPanicked }

func TestLeadIsRestartedUnlessItReturnsErrDone(t *testing.T) {
	no := errors.New("no")
	for name, c := range map[string]struct {
		lead func() error
		want error
	}{
		"nil":                     {func() error { return nil }, errReturnedEarly},
		"error":                   {func() error { return no }, no},
		"another context's error": {func() error { return context.Canceled }, context.Canceled},
		"Goexit":                  {func() error { runtime.Goexit(); return nil }, safecall.ErrGoexit},
		"panic":                   {func() error { panic(ErrDone) }, errPanicked},
		"done":                    {func() error { return ErrDone }, ErrDone},
		"done, wrapped":           {func() error { return fmt.Errorf("nothing to compact: %w", ErrDone) }, ErrDone},
		"done, joined":            {func() error { return errors.Join(no, ErrDone) }, ErrDone},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var emitted []events.Event
				calls, kind, want := 0, events.LeadFailed, 2 // at 0 s and 1 s
				if c.want == ErrDone {
					kind, want = events.LeadDone, 1
				}
				newTerm(t, 2*time.Second, &emitted).Lead(func(context.Context, *Term) error { calls++; return c.lead() }, panicked)
				if calls != want || len(emitted) != want {
					t.Fatalf("got %d calls and %d events, want %d of each", calls, len(emitted), want)
				}
				for _, e := range emitted {
					if e.Kind != kind || !errors.Is(e.Err, c.want) {
						t.Errorf("got %s with %v, want %s with %v", e.Kind, e.Err, kind, c.want)
					}
				}
			})
		})
	}
}

func TestLeadsResultIsIgnoredAfterTheTerm(t *testing.T) {
	for name, result := range map[string]func(context.Context) error{
		"nil":           func(context.Context) error { return nil },
		"ctx.Err":       context.Context.Err,
		"context.Cause": context.Cause,
		"error":         func(context.Context) error { return errors.New("no") },
		"done":          func(context.Context) error { return ErrDone },
		"panic":         func(context.Context) error { panic("boom") },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// In the longer term the lease expires before Done is closed, as in a suspended process.
				for lasts, canceled := range map[time.Duration]bool{time.Minute: true, 100 * time.Hour: false} {
					var emitted []events.Event
					calls := 0
					newTerm(t, lasts, &emitted).Lead(func(ctx context.Context, _ *Term) error {
						calls++
						if time.Sleep(95 * time.Hour); ctx.Err() == nil || xsync.Closed(ctx.Done()) != canceled {
							t.Errorf("got %v, want an error, and Done closed: %t", ctx.Err(), canceled)
						}
						return result(ctx)
					}, panicked)
					if calls != 1 || len(emitted) > 0 {
						t.Errorf("got %d calls and events %v, want 1 and none", calls, emitted)
					}
				}
			})
		})
	}
}

func TestLeadIsRestartedWithBackoffInTheSameTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const s = time.Second
		var starts []time.Duration
		began := time.Now()
		newTerm(t, 95*s, new([]events.Event)).Lead(func(_ context.Context, term *Term) error {
			if term.Info() != info || term.Token() != 7 {
				t.Errorf("got %+v with token %d, want %+v with 7", term.Info(), term.Token(), info)
			}
			if starts = append(starts, time.Since(began)); len(starts) == 6 {
				time.Sleep(58 * s) // resets the backoff
			}
			return nil
		}, panicked)
		if want := []time.Duration{0, s, 3 * s, 7 * s, 15 * s, 31 * s, 90 * s, 92 * s}; !slices.Equal(starts, want) || time.Since(began) != 95*s {
			t.Errorf("got starts at %v and the end at %s, want %v and 1m35s", starts, time.Since(began), want)
		}
	})
}

func TestATermWaitsForThePreviousOneAndEmitsAllEventsOrNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var emitted []events.Event
		began := time.Now()
		first, second := newTerm(t, time.Minute, &emitted), newTerm(t, 2*time.Minute, &emitted)
		second.binding.Previous = first
		first.Begin()
		go func() {
			<-first.Context().Done()
			first.Resign()
			time.Sleep(time.Hour) // its Lead outlasts the second term
			first.Finish()
		}()
		second.Await(0)
		if begun, waited := second.Begin(), time.Since(began); begun || waited != 61*time.Minute {
			t.Errorf("got begun %t after %s, want false after 1h1m0s", begun, waited)
		}
		second.Resign()
		second.Finish()
		var got []events.Kind
		for _, e := range emitted {
			got = append(got, e.Kind)
		}
		if want := []events.Kind{events.Leading, events.Resigned, events.LeadReturned}; !slices.Equal(got, want) {
			t.Errorf("got %v, want only the first term's %v", got, want)
		}
	})
}
