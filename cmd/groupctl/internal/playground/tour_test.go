package playground

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// advance applies the tour's next action, and returns the progress once it has taken effect.
func advance(t *testing.T, e *Engine) Tour {
	t.Helper()
	awaitTour(t, e)
	do(t, e, Action{Do: Advance})
	return awaitTour(t, e)
}

// awaitTour returns the tour's card once it has stopped waiting.
func awaitTour(t *testing.T, e *Engine) Tour {
	t.Helper()
	for snapshot(t, e).State.Tour.Waits {
		time.Sleep(100 * time.Millisecond)
	}
	return snapshot(t, e).State.Tour
}

func wantSaid(t *testing.T, e *Engine, want string) {
	t.Helper()
	if got := snapshot(t, e).State.Tour.Say; !strings.Contains(got, want) {
		t.Errorf("got the explanation %q, want one with %q", got, want)
	}
}

func wantFirstMembers(t *testing.T, e *Engine) {
	t.Helper()
	time.Sleep(10 * time.Second)
	if s := snapshot(t, e).State; len(s.Groups) != 1 || len(s.Groups[0].Members) != 3 || !s.Settled() {
		t.Errorf("got groups %+v, want one settled group of three members", s.Groups)
	}
}

// Advance alone completes the tour, and each step describes its subject.
func TestTheTour(t *testing.T) {
	slowtest.SkipIfShort(t)
	conclusions := map[string]string{
		"controller":  "A majority of the KRaft voters elected broker",
		"partition":   "elected broker 1 from the in-sync replicas",
		"coordinator": "new leader, broker 1, became the coordinator",
		"group":       "the coordinator picked bob",
		"idle":        "eve was idle until another member left. Now eve owns partition 3.",
		"subscribe":   "audit was assigned every partition",
		"unclean":     "An unclean election made broker 2 the leader of orders-0. The partition lost",
	}
	play(t, func(t *testing.T, e *Engine) {
		for _, step := range Steps() {
			if at := snapshot(t, e).State.Tour; at.Step != step.ID {
				t.Fatalf("got step %q, want %q", at.Step, step.ID)
			}
			for now := awaitTour(t, e); !now.Ended; {
				what := now.Next
				now = advance(t, e)
				if now.Next == StartAll || len(now.Facts) == 0 {
					t.Fatalf("%s: %s: got %+v, want a completed action and facts", step.ID, what, now)
				}
			}
			wantSaid(t, e, conclusions[step.ID])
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
		wantFirstMembers(t, e)
	})
}

// If too many brokers are stopped for an election, the tour offers to restart them.
func TestTourRecoversFromALostQuorum(t *testing.T) {
	slowtest.SkipIfShort(t)
	play(t, func(t *testing.T, e *Engine) {
		if err := e.Do(t.Context(), Action{Do: Visit, To: "mars"}); !errors.Is(err, ErrAction) {
			t.Errorf("unknown step: got %v, want ErrAction", err)
		}
		do(t, e, Action{Do: Kill, Broker: 4})
		do(t, e, Action{Do: Kill, Broker: 5})
		if now := awaitTour(t, e); now.Next != "Restart broker 5" {
			t.Errorf("got %+v, want an offer to restart a voter before the controller is killed", now)
		}
		do(t, e, Action{Do: Kill, Broker: 1})
		time.Sleep(brokerSession / 2)
		if now := snapshot(t, e).State.Tour; !now.Waits || !strings.Contains(strings.Join(now.Facts, " "), "is killed") {
			t.Errorf("got %+v, want the tour to wait after the kill", now)
		}
		time.Sleep(brokerSession)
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

func TestTourReportsNoLossIfTheLeaderReturns(t *testing.T) {
	play(t, func(t *testing.T, e *Engine) {
		do(t, e, Action{Do: Visit, To: "unclean"})
		for range 3 {
			advance(t, e)
		}
		wantSaid(t, e, "Start broker 1, its last known leader")
		do(t, e, Action{Do: Revive, Broker: 1})
		wantSaid(t, e, "Broker 1 returned and brought orders-0 back online. It had every record")
	})
}

func TestTourContinuesAfterTheFollowerWasKilled(t *testing.T) {
	play(t, func(t *testing.T, e *Engine) {
		do(t, e, Action{Do: Visit, To: "unclean"})
		do(t, e, Action{Do: Kill, Broker: 2})
		time.Sleep(3 * time.Second)
		for range 3 {
			advance(t, e)
		}
		wantSaid(t, e, "An unclean election made broker 2 the leader")
	})
}

func TestTourNamesTheIdleMembers(t *testing.T) {
	slowtest.SkipIfShort(t)
	play(t, func(t *testing.T, e *Engine) {
		do(t, e, Action{Do: Visit, To: "idle"})
		do(t, e, Action{Do: Kill, Member: "ann"})
		advance(t, e)
		advance(t, e)
		wantSaid(t, e, "4 running members for 4 partitions. Add members")
		advance(t, e)
		wantSaid(t, e, "That leaves fay idle.")
		do(t, e, Action{Do: AddMember, Group: "billing"})
		time.Sleep(10 * time.Second)
		wantSaid(t, e, "That leaves fay and gus idle.")
	})
}

func TestTourMakesRoomForAGroup(t *testing.T) {
	slowtest.SkipIfShort(t)
	play(t, func(t *testing.T, e *Engine) {
		for range 2 {
			do(t, e, Action{Do: Visit, To: "subscribe"})
			advance(t, e)
		}
		do(t, e, Action{Do: Visit, To: "subscribe"})
		wantSaid(t, e, "no room")
		advance(t, e)
		wantFirstMembers(t, e)
		advance(t, e)
		wantSaid(t, e, "audit was assigned every partition")
	})
}

func TestTourShowsAStepWithoutRestarts(t *testing.T) {
	play(t, func(t *testing.T, e *Engine) {
		do(t, e, Action{Do: Kill, Broker: 3})
		do(t, e, Action{Do: Show, To: "group"})
		if s := snapshot(t, e).State; s.Tour.Step != "group" || s.Brokers[2].Condition != Killed {
			t.Errorf("got step %q and %+v, want the step group and a killed broker", s.Tour.Step, s.Brokers[2])
		}
	})
}

func TestTourStopsWaitingForAnEffectThatNeverComes(t *testing.T) {
	slowtest.SkipIfShort(t)
	play(t, func(t *testing.T, e *Engine) {
		do(t, e, Action{Do: Visit, To: "group"})
		e.groups[0].members[1].host.disconnect() // the engine still takes bob for running
		do(t, e, Action{Do: Advance})
		if now := awaitTour(t, e); now.Next != StartAll || now.Say != overdue.say {
			t.Errorf("got %+v, want an offer to restart everything", now)
		}
	})
}

func TestTourConcludesIfTheKilledLeaderRestartsAtOnce(t *testing.T) {
	slowtest.SkipIfShort(t)
	play(t, func(t *testing.T, e *Engine) {
		do(t, e, Action{Do: Visit, To: "group"})
		do(t, e, Action{Do: Advance})
		time.Sleep(time.Second)
		do(t, e, Action{Do: Revive, Member: "ann"})
		time.Sleep(20 * time.Second)
		wantSaid(t, e, "the coordinator picked bob")
	})
}
