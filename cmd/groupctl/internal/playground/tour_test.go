package playground

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// Advance alone completes the tour, and each step reports its events.
func TestTheTour(t *testing.T) {
	play(t, func(t *testing.T, e *Engine) {
		for _, step := range Steps() {
			if at := snapshot(t, e).State.Tour; at.Step != step.ID {
				t.Fatalf("got step %q, want %q", at.Step, step.ID)
			}
			for range step.acts {
				what := snapshot(t, e).State.Tour.Next
				do(t, e, Action{Do: Advance})
				for snapshot(t, e).State.Tour.Waits {
					time.Sleep(100 * time.Millisecond)
				}
				if now := snapshot(t, e).State.Tour; now.Next == StartAll || len(now.Told) == 0 {
					t.Fatalf("%s: %s: got %+v, want a completed action with events", step.ID, what, now)
				}
			}
			if now := snapshot(t, e).State.Tour; !now.Ended || now.Say != step.end {
				t.Errorf("%s: got %+v, want the end of the step", step.ID, now)
			}
			do(t, e, Action{Do: Advance})
			time.Sleep(time.Second)
			for _, b := range snapshot(t, e).State.Brokers {
				if b.Condition != Up {
					t.Errorf("after %s: broker %d: got %s, want up", step.ID, b.ID, b.Condition)
				}
			}
		}
		if at := snapshot(t, e).State.Tour; at.Step != Steps()[0].ID {
			t.Errorf("got step %q after the last one, want the first", at.Step)
		}
	})
}

// If too many brokers are stopped for an election, the tour offers to restart them.
func TestTourRecoversFromALostQuorum(t *testing.T) {
	play(t, func(t *testing.T, e *Engine) {
		if err := e.Do(t.Context(), Action{Do: Visit, To: "mars"}); !errors.Is(err, ErrAction) {
			t.Errorf("unknown step: got %v, want ErrAction", err)
		}
		do(t, e, Action{Do: Kill, Broker: 4})
		do(t, e, Action{Do: Kill, Broker: 5})
		do(t, e, Action{Do: Advance}) // kills the third
		time.Sleep(time.Second / 2)
		if now := snapshot(t, e).State.Tour; !now.Waits || !strings.Contains(strings.Join(now.Told, " "), "is killed") {
			t.Errorf("got %+v, want the tour to wait after the kill", now)
		}
		time.Sleep(e.actionTimeout)
		if now := snapshot(t, e).State.Tour; now.Next != StartAll {
			t.Fatalf("got %+v, want an offer to restart everything", now)
		}
		do(t, e, Action{Do: Advance})
		time.Sleep(8 * time.Second)
		if now := snapshot(t, e).State; now.Tour.Next == StartAll || now.Tour.Waits {
			t.Errorf("got %+v, want the tour to continue after the restart", now.Tour)
		}
		leaderOf(t, snapshot(t, e).State)
	})
}
