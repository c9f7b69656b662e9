package playground

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// A leader can be running again by the time that it is replaced.
func TestTourConcludesIfTheLeaderReconnectsTooLate(t *testing.T) {
	slowtest.SkipIfShort(t)
	// The jitter of kgo's backoff decides whether a heartbeat still arrives in time, so it may take several tries.
	const tries = 30
	replaced := false
	for try := 0; try < tries && !replaced; try++ {
		play(t, func(t *testing.T, e *Engine) {
			do(t, e, Action{Do: Visit, To: "group"})
			do(t, e, Action{Do: Cut, Member: "ann"})
			for snapshot(t, e).State.Groups[0].Members[0].Leading {
				time.Sleep(10 * time.Millisecond)
			}
			do(t, e, Action{Do: Revive, Member: "ann"})
			time.Sleep(2 * memberSession)
			replaced = leaderOf(t, snapshot(t, e).State) != "ann"
			if replaced {
				wantEvent(t, e, "bob replaces ann")
				wantSaid(t, e, "the coordinator picked bob")
			}
		})
	}
	if !replaced {
		t.Errorf("ann reconnected in time in all %d tries, want one in which it is too late", tries)
	}
}

func TestTourDoesNotTakeAShutdownForAFailure(t *testing.T) {
	slowtest.SkipIfShort(t)
	play(t, func(t *testing.T, e *Engine) {
		do(t, e, Action{Do: Visit, To: "group"})
		do(t, e, Action{Do: Cut, Member: "ann"})
		do(t, e, Action{Do: Revive, Member: "ann"})
		time.Sleep(memberSession)
		do(t, e, Action{Do: Stop, Member: "ann"})
		time.Sleep(2 * memberSession)
		wantEvent(t, e, "bob replaces ann")
		wantSaid(t, e, "The group leader is the member that runs the assignor")
	})
}
