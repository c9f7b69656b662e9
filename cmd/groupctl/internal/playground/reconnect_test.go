package playground

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// A leader can be running again by the time that it is replaced.
func TestTourConcludesIfTheLeaderReconnectsTooLate(t *testing.T) {
	slowtest.SkipIfShort(t)
	play(t, func(t *testing.T, e *Engine) {
		do(t, e, Action{Do: Visit, To: "group"})
		do(t, e, Action{Do: Cut, Member: "ann"})
		for snapshot(t, e).State.Groups[0].Members[0].Leading {
			time.Sleep(10 * time.Millisecond)
		}
		do(t, e, Action{Do: Revive, Member: "ann"})
		time.Sleep(2 * memberSession)
		wantEvent(t, e, "bob replaces ann")
		wantSaid(t, e, "the coordinator picked bob")
	})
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
