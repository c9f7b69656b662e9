package playground

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// A user acts at random between and during the steps. Every sentence and button of the tour must agree with
// the state, and the button alone must complete each step. The seed fixes the user's choices, but not the
// winners of controller elections or the order of goroutines.
func TestTourAgreesWithTheState(t *testing.T) {
	slowtest.SkipIfShort(t)
	shown := map[string]bool{}
	for random := range randomtest.Cases(t, 30) {
		play(t, func(t *testing.T, e *Engine) {
			u := &randomUser{t: t, e: e, random: random, shown: shown}
			for _, step := range Steps() {
				do(t, e, Action{Do: []Verb{Visit, Show}[random.IntN(2)], To: step.ID})
				u.meddle()
				u.complete()
				u.meddle() // the conclusion must follow these changes
			}
		})
	}
	const rare = 6 // sentences that need an exact timing, or several failures
	randomtest.Showed(t, "a different sentence", len(shown), len(claims)-rare)
}

type randomUser struct {
	t      *testing.T
	e      *Engine
	random *rand.Rand
	shown  map[string]bool // by the pattern of a claim
}

// meddle applies a few random actions, and does not wait for all their effects.
func (u *randomUser) meddle() {
	if u.random.IntN(4) == 0 { // single actions seldom add up to an outage
		for range 4 {
			u.try(Action{Do: Kill, Broker: 1 + u.random.Int32N(5)})
		}
	}
	for range u.random.IntN(7) {
		u.try(u.choose(snapshot(u.t, u.e).State))
	}
}

// try applies an action, and watches the tour for a moment. Only the tour's own action must be valid.
func (u *randomUser) try(a Action) {
	err := u.e.Do(u.t.Context(), a)
	refused := errors.Is(err, ErrAction) && a.Do != Advance
	if err != nil && !refused {
		u.t.Fatalf("%+v: %v", a, err)
	}
	u.check()
	for range u.random.IntN(8) {
		u.watch()
	}
}

func (u *randomUser) choose(s State) Action {
	random := u.random
	g := s.Groups[random.IntN(len(s.Groups))]
	verb := []Verb{Kill, Cut, Revive}[random.IntN(3)]
	var member string
	if len(g.Members) > 0 {
		member = g.Members[random.IntN(len(g.Members))].Name
	}
	choices := []Action{
		{Do: verb, Broker: 1 + random.Int32N(5)},
		{Do: verb, Broker: 1 + random.Int32N(5)},
		{Do: verb, Broker: 1 + random.Int32N(2)}, // a replica of orders-0
		{Do: verb, Member: member},
		{Do: verb, Member: member},
		{Do: verb, Member: member},
		{Do: Advance},
		{Do: Advance},
		{Do: AllowUnclean, On: random.IntN(2) == 0},
		{Do: ElectPreferred},
		{Do: AddMember, Group: g.Name},
		{Do: AddGroup, Group: fmt.Sprint("added", random.IntN(9))},
		{Do: Rename, Group: g.Name, To: fmt.Sprint("renamed", random.IntN(9))},
		{Do: Choose, Group: g.Name, To: Assignors()[random.IntN(len(Assignors()))]},
	}
	return choices[random.IntN(len(choices))]
}

// complete presses only the tour's button until the step ends.
func (u *randomUser) complete() {
	var pressed []string
	for range 15 {
		tour := u.check()
		for tour.Waits {
			tour = u.watch()
		}
		if tour.Ended {
			return
		}
		pressed = append(pressed, tour.Next)
		do(u.t, u.e, Action{Do: Advance})
	}
	u.t.Fatalf("got no end of the step after the buttons %q", pressed)
}

func (u *randomUser) watch() Tour {
	time.Sleep(Pace + time.Microsecond) // never just as a session ends
	return u.check()
}

// check compares the tour's card with the state, and returns it.
func (u *randomUser) check() Tour {
	s := snapshot(u.t, u.e).State
	texts := slices.Concat(s.Tour.Facts, []string{s.Tour.Next})
	isLesson := slices.ContainsFunc(Steps(), func(step Step) bool { return step.ID == s.Tour.Step && step.lesson == s.Tour.Say })
	if !isLesson {
		texts = append(texts, s.Tour.Say)
	}
	for _, text := range texts {
		for sentence := range strings.SplitSeq(strings.TrimSuffix(text, "."), ". ") {
			pattern, holds := verify(s, sentence)
			if !holds {
				u.t.Fatalf("got %q, want a known sentence that is true of %+v", sentence, s)
			}
			u.shown[pattern] = true
		}
	}
	for _, g := range s.Groups {
		for _, m := range g.Members {
			if m.Idle && len(m.Partitions) > 0 {
				u.t.Fatalf("got %+v, want no partition for an idle member", m)
			}
		}
	}
	return s.Tour
}
