package rpc

import (
	"context"
	"testing"
	"time"
)

func TestTypeOf(t *testing.T) {
	for _, test := range []struct {
		version        int16
		reported, want string
	}{{4, "Share", "classic"}, {5, "", "classic"}, {5, "Consumer", "consumer"}, {5, "SHARE", "share"}} {
		if got := TypeOf(test.version, test.reported); got != test.want {
			t.Errorf("TypeOf(%d, %q) = %q, want %q", test.version, test.reported, got, test.want)
		}
	}
}

// Without a deadline, all attempts together are bounded by one step.
func TestAttemptsAreOneStep(t *testing.T) {
	var bounds []time.Time
	_, _ = attempts(t.Context(), func(ctx context.Context) (int, error) {
		at, _ := ctx.Deadline()
		bounds = append(bounds, at)
		return 0, context.DeadlineExceeded
	})
	if len(bounds) != 3 || time.Until(bounds[2]) > MaxStep {
		t.Errorf("got deadlines %v at %v, want 3 within LongestStep", bounds, time.Now())
	}
}
