package faults

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

var errBroken = errors.New("broken")

// wantFaultAfter sleeps, and checks whether the board has a fault.
func wantFaultAfter(t *testing.T, b *Board, d time.Duration, want bool) {
	t.Helper()
	time.Sleep(d)
	if err := b.Err(); (err != nil) != want {
		t.Errorf("got %v, want a fault: %t", err, want)
	}
}

func TestRecurBridgesTheGapsBetweenFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := new(Board)
		b.Recur(Monitor, errBroken)
		wantFaultAfter(t, b, 59*time.Second, true)
		wantFaultAfter(t, b, 61*time.Second, false)
		b.Recur(Monitor, errBroken)
		b.Recur(Monitor, errBroken) // a burst does not shorten the time
		wantFaultAfter(t, b, 3*time.Minute, true)
		wantFaultAfter(t, b, time.Minute, false)
		time.Sleep(time.Hour)
		b.Recur(Monitor, errBroken)
		wantFaultAfter(t, b, time.Minute, false)
	})
}

func TestAttemptReportsOnlyLastingFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logged := 0
		b := &Board{Log: func(string, error) { logged++ }}
		for _, step := range []struct {
			err  error
			want bool
		}{{errBroken, false}, {nil, false}, {errBroken, false}, {errBroken, true}, {errBroken, true}, {nil, false}} {
			b.Attempt(StoredOffsets, "renew", time.Now(), step.err)
			wantFaultAfter(t, b, attemptGrace, step.want)
		}
		if logged != 1 {
			t.Errorf("got %d log records, want 1", logged)
		}
	})
}

func TestEnterFindsOneHungCallAmongOverlappingOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := new(Board)
		overlap := func(want bool) {
			for range 10 {
				time.AfterFunc(40*time.Second, b.Enter(Monitor).Exit)
				wantFaultAfter(t, b, 20*time.Second, want)
			}
		}
		overlap(false)
		hung := b.EnterFor(Monitor, -1) // the partition of a retried record
		wantFaultAfter(t, b, time.Minute, true)
		overlap(true)
		hung.Exit()
		wantFaultAfter(t, b, 0, false)
	})
}
