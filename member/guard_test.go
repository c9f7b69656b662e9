package member

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestGuardReturnsWhatTheCallReturns(t *testing.T) {
	failed := errors.New("failed")
	g := &guard{what: "OnPlan"}
	if got, err := guarded(g, time.Minute, func(context.Context) (int, error) { return 3, failed }); got != 3 || !errors.Is(err, failed) {
		t.Errorf("got %d, %v", got, err)
	}
}

func TestGuardCatchesPanics(t *testing.T) {
	g := &guard{what: "OnPlan"}
	_, err := guarded(g, time.Minute, func(context.Context) (int, error) { panic("boom") })
	var panicked *PanicError
	if !errors.As(err, &panicked) || panicked.In != "OnPlan" || panicked.Value != "boom" || len(panicked.Stack) == 0 {
		t.Errorf("got %#v", err)
	}
	if err.Error() != "OnPlan panicked: boom" {
		t.Errorf("got %q", err)
	}
	_, err = guarded(g, time.Minute, func(context.Context) (int, error) { runtime.Goexit(); return 1, nil })
	if !errors.Is(err, errGoexit) {
		t.Errorf("a call that ends its goroutine: got %v", err)
	}
	if _, err = guarded(g, time.Minute, func(context.Context) (int, error) { return 1, nil }); err != nil {
		t.Errorf("the guard must work again: %v", err)
	}
}

func TestGuardDoesNotWaitForOverdueCallsNorRepeatThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &guard{what: "Weights"}
		release := make(chan struct{})
		start := time.Now()
		_, err := guarded(g, 5*time.Second, func(ctx context.Context) (int, error) {
			<-ctx.Done()
			<-release
			return 1, nil
		})
		if time.Since(start) != 5*time.Second || err == nil || !strings.Contains(err.Error(), "Weights did not return within 5s") {
			t.Errorf("after %s: %v", time.Since(start), err)
		}
		start = time.Now()
		_, err = guarded(g, 5*time.Second, func(context.Context) (int, error) { panic("not called") })
		if time.Since(start) != 0 || err == nil || !strings.Contains(err.Error(), "has not returned from an earlier rebalance") {
			t.Errorf("after %s: %v", time.Since(start), err)
		}
		close(release)
		synctest.Wait()
		if got, err := guarded(g, time.Second, func(context.Context) (int, error) { return 2, nil }); got != 2 || err != nil {
			t.Errorf("once the first call is back: got %d, %v", got, err)
		}
		if _, err := guarded(g, 0, func(context.Context) (int, error) { panic("not called") }); err == nil || !strings.Contains(err.Error(), "no time was left") {
			t.Errorf("got %v", err)
		}
	})
}

func TestWorkThatFailsIsCalledAgainAfterLongerAndLongerWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var starts, waits []time.Duration
		var errs []error
		began := time.Now()
		restarting(ctx, "Lead", func() error {
			starts = append(starts, time.Since(began))
			switch len(starts) {
			case 1:
				return errors.New("no")
			case 2:
				panic("boom")
			case 3:
				runtime.Goexit()
			case 8:
				time.Sleep(time.Minute) // well for long, then a failure
			case 10:
				cancel()
			}
			return errors.New("no")
		}, func(err error, wait time.Duration) {
			errs, waits = append(errs, err), append(waits, wait)
		})
		s := time.Second
		if want := []time.Duration{s, 2 * s, 4 * s, 8 * s, 16 * s, 30 * s, 30 * s, s, 2 * s}; !slices.Equal(waits, want) {
			t.Errorf("waited %v, want %v", waits, want)
		}
		if want := []time.Duration{0, s, 3 * s, 7 * s, 15 * s, 31 * s, 61 * s, 91 * s, 152 * s, 154 * s}; !slices.Equal(starts, want) {
			t.Errorf("began at %v, want %v", starts, want)
		}
		var panicked *PanicError
		if !errors.As(errs[1], &panicked) || panicked.In != "Lead" || !errors.Is(errs[2], errGoexit) {
			t.Errorf("got %v", errs)
		}
	})
}

func TestWorkThatIsDoneOrWhoseTermEndedIsNotCalledAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		restarting(t.Context(), "Lead", func() error { calls++; return nil }, func(err error, _ time.Duration) { t.Error(err) })
		ctx, cancel := context.WithCancel(t.Context())
		began := time.Now()
		time.AfterFunc(2*time.Second, cancel) // in the wait after the second call, at 1 s
		restarting(ctx, "Lead", func() error { calls++; return errors.New("no") }, func(error, time.Duration) {})
		if calls != 3 || time.Since(began) != 2*time.Second {
			t.Errorf("%d calls, and %s until the wait was over", calls, time.Since(began))
		}
	})
}

// Close waits for what runs in the background: nothing may begin there once it does.
func TestNothingBeginsInTheBackgroundOfAMemberThatCloses(t *testing.T) {
	m := &Member{life: t.Context(), closed: true}
	m.inBackground(func(context.Context) { t.Error("it began") })
	m.background.Wait()
}
