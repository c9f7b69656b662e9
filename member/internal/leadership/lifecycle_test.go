package leadership

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/faults"
	"github.com/groupkit/groupkit/member/internal/lease"
)

// A process that was suspended sees the expiry before anything has canceled the term.
func TestTermIsOverAsSoonAsItsLeaseExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		early, late := New(t.Context(), info, func(events.Event) {}), New(t.Context(), info, func(events.Event) {})
		early.Bind(Binding{Lease: lease.New(settings, time.Now())})
		late.Bind(Binding{Lease: lease.New(settings, time.Now())})
		early.Begin()
		if !early.Active() || late.Active() {
			t.Errorf("got Active() = %t after Begin and %t before, want true and false", early.Active(), late.Active())
		}
		time.Sleep(sessionLease)
		if err := early.Check(t.Context()); early.Active() || !errors.Is(err, lease.ErrExpired) {
			t.Errorf("got Active() = %t and %v, want false and ErrExpired", early.Active(), err)
		}
		if late.Begin() {
			t.Error("got Begin() = true with an expired lease, want false")
		}
	})
}

func TestTermAwaitsItsDelayUnlessItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for delay, want := range map[time.Duration]time.Duration{time.Second: time.Second, time.Hour: time.Minute} {
			began := time.Now()
			newTerm(t, time.Minute, new([]events.Event)).Await(delay)
			if got := time.Since(began); got != want {
				t.Errorf("Await(%s) took %s, want %s", delay, got, want)
			}
		}
	})
}

func TestTermEventsKeepTheirOrderIfOnEventIsSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var emitted capture.Events[events.Kind]
		takes := map[events.Kind]time.Duration{events.Leading: 3 * time.Second, events.Resigned: 2 * time.Second, events.LeadReturned: time.Second}
		term := New(t.Context(), info, func(e events.Event) {
			time.Sleep(takes[e.Kind])
			emitted.Add(e.Kind)
			if e.Member != info.Member {
				t.Errorf("got %s for member %q, want %q", e.Kind, e.Member, info.Member)
			}
		})
		term.Bind(Binding{Lease: lease.New(settings, time.Now())})
		go term.Begin()
		synctest.Wait()
		term.Cancel(ErrSuperseded)
		go term.Resign()
		go term.Finish()
		<-term.Done()
		if got, want := emitted.All(), []events.Kind{events.Leading, events.Resigned, events.LeadReturned}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestLeadIsAFaultWhileItFailsOrOutlastsItsTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		board := new(faults.Board)
		term := newTerm(t, time.Hour, new([]events.Event))
		term.binding.Faults = board
		began := time.Now()
		go term.Lead(func(context.Context, *Term) error {
			if time.Since(began) > 0 {
				time.Sleep(2 * time.Hour)
			}
			return errors.New("no")
		}, panicked)
		for _, step := range []struct {
			at    time.Duration
			fault bool
		}{{time.Millisecond, true}, {30 * time.Minute, false}, {90 * time.Minute, true}, {3 * time.Hour, false}} {
			time.Sleep(step.at - time.Since(began))
			if err := board.Err(); (err != nil) != step.fault {
				t.Errorf("got the fault %v after %s, want one: %t", err, step.at, step.fault)
			}
		}
	})
}

func TestTermIsReadyOnceThePreviousOneHasFinished(t *testing.T) {
	first := New(t.Context(), info, func(events.Event) {})
	second := New(t.Context(), info, func(events.Event) {})
	second.Bind(Binding{Previous: first})
	first.Cancel(ErrSuperseded)
	first.Resign()
	if second.Ready() {
		t.Fatal("got Ready() = true while the previous Lead may be running, want false")
	}
	first.Finish()
	if !first.Ready() || !second.Ready() {
		t.Errorf("got Ready() = %t without a previous term and %t after it, want true for both", first.Ready(), second.Ready())
	}
}
