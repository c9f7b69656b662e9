package planner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

var (
	errUnavailable = errors.New("unavailable")
	unavailable    = assign.New("unavailable", func(assign.Group) (assign.Plan, error) { return assign.Plan{}, errUnavailable })
)

func TestFallbackIsRetriedWithBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failure error
		l := newLeader(t, Config{})
		l.protocol = cooperative(assign.New("ring", func(g assign.Group) (assign.Plan, error) { return assign.Keep(g), failure }))
		for range 2 { // a success resets the backoff
			failure = errUnavailable
			for _, seconds := range []time.Duration{10, 10, 20, 40, 80, 160, 300, 300} {
				l.rebalance(1, l.member("me", 0))
				l.rebalance(1, l.member("me", 0), l.member("you")) // does not raise the backoff
				l.wantFollowUpsAfter(seconds * time.Second)
				time.Sleep(seconds * time.Second)
			}
			failure = nil
			l.rebalance(1, l.member("me", 0))
			l.wantFollowUp(false)
		}
	})
}

func TestFallbackCausesThatAreRetried(t *testing.T) {
	onPlan := func(err error) func(context.Context, Proposal) (assign.Plan, error) {
		return func(context.Context, Proposal) (assign.Plan, error) { return assign.Plan{}, err }
	}
	weights := func(context.Context, []assign.Topic) (map[string][]float64, error) { return nil, errUnavailable }
	for name, c := range map[string]struct {
		cfg  Config
		want error
	}{
		"OnPlan":                     {Config{OnPlan: onPlan(errUnavailable)}, errUnavailable},
		"veto":                       {Config{OnPlan: onPlan(ErrVeto)}, nil},
		"Weights":                    {Config{Weights: weights}, errUnavailable},
		"Weights and OnPlan":         {Config{Weights: weights, OnPlan: onPlan(errors.New("other"))}, errUnavailable},
		"Weights with a load policy": {Config{Weights: weights, WatchesLoad: true}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, c.cfg)
			l.rebalance(1, l.member("me"))
			l.wantFollowUp(c.want != nil)
			if got := l.adopted.Failure(); !errors.Is(got, c.want) {
				t.Errorf("got the failure %v, want %v", got, c.want)
			}
		})
	}
}

// step runs the two rebalances of a cooperative move between "me" and "you".
func (l *leader) step(owned owners) owners {
	l.t.Helper()
	partitions := int32(owned.count())
	owned = l.rebalance(partitions, l.member("me", owned["me"]...), l.member("you", owned["you"]...))
	l.wantFollowUp(false)
	return l.rebalance(partitions, l.member("me", owned["me"]...), l.member("you", owned["you"]...))
}

func TestPostponedMovesFollowUntilTheGroupIsBalanced(t *testing.T) {
	for _, a := range []assign.Assignor{assign.Balanced{MaxMoves: 1}, assign.LimitMoves(assign.CooperativeSticky(), 1)} {
		l := newLeader(t, Config{MoveInterval: time.Hour})
		l.protocol = cooperative(a)
		owned := l.rebalance(12, l.member("me"))
		for range 5 {
			owned = l.step(owned)
			l.wantFollowUpsAfter(time.Hour)
		}
		wantShare(t, l.step(owned), "you", 6)
		l.wantFollowUp(false)
	}
}

func TestPostponedMovesWaitForWarmUps(t *testing.T) {
	l := newLeader(t, Config{MoveInterval: time.Second})
	l.protocol = cooperative(assign.Balanced{MaxMoves: 1})
	l.rebalance(4, l.member("me", 0, 1, 2, 3), l.preparing("you", memberbytes.Traits{}))
	l.wantFollowUpsAfter(61 * time.Second) // only the timeout of the warm-up
}

func TestPostponedMovesStopIfTheyBringTheGroupNoCloser(t *testing.T) {
	swap := assign.New("swap", func(g assign.Group) (assign.Plan, error) {
		owned := g.Ownership()
		return assign.Plan{Assignment: assign.Assignment{"me": owned["you"], "you": owned["me"]}}, nil
	})
	l := newLeader(t, Config{})
	l.protocol = cooperative(assign.LimitMoves(swap, 1))
	owned := owners{"me": {0, 1}, "you": {2, 3}}
	for range 2 {
		for _, continues := range []bool{true, true, true, false} {
			owned = l.step(owned)
			l.wantFollowUp(continues)
		}
		l.reasons = []string{"Replan starts a new series"}
	}
}

func TestPostponedMovesContinueWhileTheWeightedBalanceImproves(t *testing.T) {
	scale := 1.0
	l := newLeader(t, Config{Weights: func(context.Context, []assign.Topic) (map[string][]float64, error) {
		scale /= 2 // a shrinking lag is no progress by itself
		return map[string][]float64{"t": append(slices.Repeat([]float64{scale}, 11), 3*scale)}, nil
	}})
	l.protocol = cooperative(assign.New("one-more", func(g assign.Group) (assign.Plan, error) {
		plan := assign.Keep(g)
		plan.Move("t", plan.Assignment["me"][0].Partitions[0], "you")
		plan.Postponed = 1
		return plan, nil
	}))
	owned := l.step(owners{"me": {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}})
	for l.adopted.convergence.continues() {
		owned = l.step(owned)
	}
	const evenShare = 7
	wantShare(t, owned, "you", evenShare+maxFutileSteps)
}

func TestPostponedMovesStopIfAPlanMovesNothing(t *testing.T) {
	l := newLeader(t, Config{OnPlan: func(_ context.Context, p Proposal) (assign.Plan, error) {
		p.Proposed.Assignment = p.Problem.Ownership()
		return p.Proposed, nil
	}})
	l.protocol = cooperative(assign.Balanced{MaxMoves: 1})
	l.rebalance(4, l.member("me", 0, 1, 2, 3), l.member("you"))
	l.wantFollowUp(false)
}

func TestFallbackIsReportedDuringAHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, Config{Hold: Hold{For: time.Minute}})
		l.protocol = cooperative(unavailable)
		owned := l.rebalance(4, l.member("me"), static("i", l.member("s")))
		l.rebalance(4, l.member("me", owned["me"]...))
		l.wantFollowUpsAfter(time.Minute)
		if got := l.adopted.Failure(); !errors.Is(got, errUnavailable) {
			t.Errorf("got the failure %v, want %v", got, errUnavailable)
		}
	})
}

func TestPostponedMovesOfALoadPolicyEndWithWholePartitionNumbers(t *testing.T) {
	topics := []string{"s", "t", "u"}
	g := assign.Group{Members: []assign.Member{{ID: "a", Topics: topics}, {ID: "b", Topics: topics}}}
	for _, name := range topics {
		g.Topics = append(g.Topics, assign.Topic{Name: name, Partitions: 4})
		g.Members[0].Owned = append(g.Members[0].Owned, assign.TopicPartitions{Topic: name, Partitions: []int32{0, 1, 2, 3}})
	}
	previous := new(Rebalance)
	for first := true; first || previous.convergence.continues(); first = false {
		r := newPlanner(Config{}, nil).Begin(Input{Protocol: eager(assign.LimitMoves(assign.Range(), 1)), Settings: settings, ForLoad: first})
		r.group = g
		r.target = r.decide()
		r.convergence = r.converge(previous)
		for i, m := range g.Members {
			g.Members[i].Owned = r.target.Assignment[m.ID]
		}
		previous = r
	}
	if got, want := fmt.Sprint(g.Members[1].Owned), "[{s [2]} {t [2]} {u [2]}]"; got != want {
		t.Errorf("got %s for b, want %s", got, want)
	}
}

func TestFallbackBackoffEndsWithTheLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, Config{})
		l.protocol = cooperative(unavailable)
		l.rebalance(1, l.member("me"))
		l.planner.Follow()
		time.Sleep(time.Hour)
		l.rebalance(1, l.member("me", 0))
		l.wantFollowUpsAfter(minRetryDelay)
	})
}

func TestPostponedMovesThatEndWithASplitNumberAreReported(t *testing.T) {
	for _, split := range []bool{false, true} {
		swap := assign.New("swap", func(g assign.Group) (assign.Plan, error) {
			owned := g.Ownership()
			return assign.Plan{Assignment: assign.Assignment{"me": owned["you"], "you": owned["me"]}, Postponed: 1, Split: split}, nil
		})
		l := newLeader(t, Config{})
		l.protocol = cooperative(swap)
		owned := l.step(owners{"me": {0}, "you": {1}})
		for l.adopted.convergence.continues() {
			if err := l.adopted.Failure(); err != nil {
				t.Fatalf("got the failure %v while the moves continue, want none", err)
			}
			owned = l.step(owned)
		}
		l.wantFollowUp(false)
		if err := l.adopted.Failure(); (err != nil) != split {
			t.Errorf("got the failure %v with Split %t, want one only with Split", err, split)
		}
	}
}

func TestFallbackWithMovesIsCompletedAndThenRetried(t *testing.T) {
	moveOne := func(_ context.Context, p Proposal) (assign.Plan, error) {
		p.Proposed.Move("t", p.Proposed.Assignment["me"][0].Partitions[0], "you")
		return p.Proposed, nil
	}
	l := newLeader(t, Config{OnPlan: moveOne})
	l.protocol = cooperative(unavailable)
	wantOwners(t, l.step(owners{"me": {0, 1, 2, 3}}), owners{"me": {1, 2, 3}, "you": {0}})
	l.wantFollowUpsAfter(minRetryDelay)
	if got := l.adopted.Failure(); !errors.Is(got, errUnavailable) {
		t.Errorf("got the failure %v, want %v", got, errUnavailable)
	}
}

func TestPostponedMovesAreCountedAgainWhenWeightsRecover(t *testing.T) {
	failure := errUnavailable
	weights := slices.Repeat([]float64{1}, 24)
	weights[23] = 23
	l := newLeader(t, Config{Weights: func(context.Context, []assign.Topic) (map[string][]float64, error) {
		return map[string][]float64{"t": weights}, failure
	}})
	l.protocol = cooperative(assign.Balanced{MaxMoves: 1, Tolerance: assign.Exact})
	owned := l.rebalance(24, l.member("me"))
	owned = l.step(owners{"me": owned["me"][:14], "you": owned["me"][14:]})
	failure = nil
	for l.adopted.convergence.continues() {
		owned = l.step(owned)
	}
	wantShare(t, owned, "you", 1)
}

func TestPostponedMovesAfterOnPlan(t *testing.T) {
	for name, c := range map[string]struct {
		returned assign.Plan
		want     convergence
	}{
		"inherited": {assign.Plan{}, convergence{fewest: 7, split: true}},
		"replaced":  {assign.Plan{Postponed: 2}, convergence{fewest: 2}},
		"opted out": {assign.Plan{Postponed: -1}, convergence{}},
	} {
		l := newLeader(t, Config{OnPlan: func(_ context.Context, p Proposal) (assign.Plan, error) {
			c.returned.Assignment = p.Proposed.Assignment
			return c.returned, nil
		}})
		l.protocol = cooperative(assign.New("splitting", func(assign.Group) (assign.Plan, error) {
			return assign.Plan{Assignment: assign.Assignment{"you": inT(0)}, Postponed: 7, Split: true}, nil
		}))
		l.step(owners{"me": {0}})
		if got := l.adopted.convergence; got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestPostponedMovesPaceTheRetryOfAFailure(t *testing.T) {
	l := newLeader(t, Config{MoveInterval: time.Hour, Weights: func(context.Context, []assign.Topic) (map[string][]float64, error) {
		return nil, errUnavailable
	}})
	l.protocol = cooperative(assign.New("swapping", func(g assign.Group) (assign.Plan, error) {
		owned := g.Ownership()
		return assign.Plan{Assignment: assign.Assignment{"me": owned["you"], "you": owned["me"]}, Postponed: 1}, nil
	}))
	owned := owners{"me": {0}, "you": {1}}
	for range maxFutileSteps + 2 { // until only the failure causes rebalances
		owned = l.step(owned)
		l.wantFollowUpsAfter(time.Hour)
	}
}
