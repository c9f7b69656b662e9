package safecall

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func panicked(in string, value any) error { return fmt.Errorf("%s panicked: %v", in, value) }

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}

func TestCallReturnsTheResultAlsoAfterAPanicOrGoexit(t *testing.T) {
	g, failed := NewGuard("OnPlan", panicked), errors.New("failed")
	_, err := Call(t.Context(), g, time.Minute, func(context.Context) (int, error) { panic("boom") })
	wantError(t, err, "OnPlan panicked: boom")
	if _, err = Call(t.Context(), g, time.Minute, func(context.Context) (int, error) { runtime.Goexit(); return 1, nil }); !errors.Is(err, ErrGoexit) {
		t.Errorf("got %v, want ErrGoexit", err)
	}
	if got, err := Call(t.Context(), g, time.Minute, func(context.Context) (int, error) { return 3, failed }); got != 3 || !errors.Is(err, failed) {
		t.Errorf("got %d, %v; want 3, %v", got, err, failed)
	}
}

func TestALateCallIsNeitherAwaitedNorOverlapped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, release, began := NewGuard("Weights", panicked), make(chan struct{}), time.Now()
		two := func(context.Context) (int, error) { return 2, nil }
		_, err := Call(t.Context(), g, 5*time.Second, func(ctx context.Context) (int, error) {
			<-ctx.Done()
			<-release
			return 1, nil
		})
		wantError(t, err, "Weights did not return within 5s")
		_, err = Call(t.Context(), g, 5*time.Second, two)
		wantError(t, err, "has not returned from an earlier rebalance")
		if took := time.Since(began); took != 5*time.Second {
			t.Errorf("both calls took %s, want 5s", took)
		}
		close(release)
		synctest.Wait()
		if got, err := Call(t.Context(), g, time.Second, two); got != 2 || err != nil {
			t.Errorf("got %d, %v after the late call returned, want 2", got, err)
		}
		_, err = Call(t.Context(), g, 0, two)
		wantError(t, err, "no time was left")
	})
}

func TestRestartBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const s = time.Second
		ctx, cancel := context.WithCancel(t.Context())
		var starts, delays []time.Duration
		var errs []error
		began := time.Now()
		Restart(ctx, "Lead", panicked, func() error {
			switch starts = append(starts, time.Since(began)); len(starts) {
			case 2:
				panic("boom")
			case 3:
				runtime.Goexit()
			case 8:
				time.Sleep(time.Minute) // resets the delay
			case 10:
				cancel()
			}
			return errors.New("no")
		}, func(err error, delay time.Duration) { errs, delays = append(errs, err), append(delays, delay) })
		if want := []time.Duration{s, 2 * s, 4 * s, 8 * s, 16 * s, 30 * s, 30 * s, s, 2 * s}; !slices.Equal(delays, want) {
			t.Errorf("got delays %v, want %v", delays, want)
		}
		if want := []time.Duration{0, s, 3 * s, 7 * s, 15 * s, 31 * s, 61 * s, 91 * s, 152 * s, 154 * s}; !slices.Equal(starts, want) {
			t.Errorf("got starts at %v, want %v", starts, want)
		}
		wantError(t, errs[1], "Lead panicked: boom")
		wantError(t, errs[2], ErrGoexit.Error())
	})
}

func TestRestartStopsOnSuccessOrCancellation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls, began := 0, time.Now()
		Restart(t.Context(), "Lead", panicked, func() error { calls++; return nil }, func(err error, _ time.Duration) { t.Errorf("got %v, want no failure", err) })
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second) // during the second delay
		defer cancel()
		Restart(ctx, "Lead", panicked, func() error { calls++; return errors.New("no") }, func(error, time.Duration) {})
		if calls != 3 || time.Since(began) != 2*time.Second {
			t.Errorf("got %d calls in %s, want 3 in 2s", calls, time.Since(began))
		}
	})
}
