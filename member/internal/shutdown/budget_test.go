package shutdown

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestEachStepEndsAtItsShareOfTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(100 * time.Second)
		deadlines := b.Deadlines() // as a drain that is already in flight has them
		time.Sleep(time.Hour)
		began := time.Now()
		time.Sleep(b.BeginHandOver(0))
		got := []time.Duration{time.Since(began)}
		b.BeginClose()
		for _, ctx := range []context.Context{deadlines.Drain, deadlines.Abandon, deadlines.Commit} {
			<-ctx.Done()
			got = append(got, time.Since(began))
		}
		for _, step := range []func() time.Duration{b.ForLeave, b.ForFlush} {
			time.Sleep(step())
			got = append(got, time.Since(began))
		}
		for i, want := range []time.Duration{16, 76, 80, 85, 90, 98} {
			if got[i].Round(time.Millisecond) != want*time.Second {
				t.Errorf("step %d: got its end after %s, want %s", i, got[i], want*time.Second)
			}
		}
	})
}

func TestDeadlinesAreRenewedForTheNextRunUnlessClosing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, closing := range []bool{false, true} {
			b := NewBudget(time.Minute)
			if b.Begin(); closing {
				b.BeginClose()
			}
			b.RunFinished()
			time.Sleep(time.Hour)
			if err := b.Deadlines().Commit.Err(); (err != nil) != closing {
				t.Errorf("closing %t: got %v, want an expired deadline only when closing", closing, err)
			}
		}
	})
}
