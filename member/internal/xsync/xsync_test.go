package xsync

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestBackoffDoublesWithinBounds(t *testing.T) {
	const ms = time.Millisecond
	for attempt, want := range map[int]time.Duration{0: 100 * ms, 1: 100 * ms, 2: 200 * ms, 7: 6400 * ms, 8: 10 * time.Second, 1000: 10 * time.Second} {
		for range 100 {
			if got := Backoff(attempt); got < want*8/10 || got > want*12/10 {
				t.Errorf("Backoff(%d) = %s, want %s ±20%%", attempt, got, want)
			}
		}
	}
}

func TestThrottleReportsAChangedErrorSoonerThanARepeatedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var throttle Throttle
		for i, step := range []struct {
			after time.Duration
			text  string
			want  bool
		}{{0, "a", true}, {time.Second, "b", false}, {changeInterval, "a", false}, {0, "b", true}, {RepeatInterval - 1, "b", false}, {1, "b", true}} {
			time.Sleep(step.after)
			if got := throttle.Allow(errors.New(step.text)); got != step.want {
				t.Errorf("step %d: got %t, want %t", i, got, step.want)
			}
		}
	})
}
