package planner

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member/internal/replan"
)

// A weightedGroup is a leader with the members m0, m1 and so on, and weights that a test can change.
type weightedGroup struct {
	*leader
	size    int
	weights []float64
	owned   owners
}

func newWeightedGroup(t *testing.T, a assign.Assignor, size int, weights []float64) *weightedGroup {
	g := &weightedGroup{size: size, weights: slices.Clone(weights)}
	g.leader = newLeader(t, Config{WatchesLoad: true, Weights: func(context.Context, []assign.Topic) (map[string][]float64, error) {
		return map[string][]float64{"t": g.weights}, nil
	}})
	g.protocol = cooperative(a)
	g.reassign()
	return g
}

func (g *weightedGroup) reassign() {
	g.reasons = []string{"load"}
	for complete := false; !complete; complete = g.adopted.IsComplete() {
		var members []joinedMember
		for i := range g.size {
			id := fmt.Sprint("m", i)
			members = append(members, g.member(id, g.owned[id]...))
		}
		g.owned = g.rebalance(int32(len(g.weights)), members...)
	}
}

func (g *weightedGroup) imbalance() float64 {
	load, err := g.planner.CheckLoad(g.t.Context(), g.adopted, settings)
	if err != nil {
		g.t.Errorf("got the error %v, want none", err)
	}
	return load.Imbalance
}

func (g *weightedGroup) heat(id string) {
	for _, p := range g.owned[id] {
		g.weights[p] *= 3
	}
}

func randomLoad(r *rand.Rand, partitions int) (weights []float64) {
	for range partitions {
		weights = append(weights, 1+r.Float64())
	}
	return weights
}

func TestCheckLoadFindsOnlyHotSpotsUnderARule(t *testing.T) {
	const threshold = 1.25
	for r := range randomtest.Cases(t, 100) {
		size := 3 + r.IntN(7)
		// Each class of partitions accepts random members. m1 can always relieve m0.
		classes := make([]map[string]bool, 2+r.IntN(4))
		for i := range classes {
			classes[i] = map[string]bool{"m0": i == 0, "m1": i == 0}
			for m := 2; m < size; m++ {
				classes[i][fmt.Sprint("m", m)] = r.IntN(3) == 0
			}
		}
		rule := assign.Prefer("random", func(c assign.Candidate) bool { return classes[int(c.Partition)%len(classes)][c.Member.ID] })
		g := newWeightedGroup(t, rule, size, randomLoad(r, 20*size))
		if got := g.imbalance(); got != 1 {
			t.Fatalf("got %v for a new plan, want 1", got)
		}
		g.heat("m0")
		if got := g.imbalance(); got <= threshold {
			t.Fatalf("got %v for a hot spot, want more than %v", got, threshold)
		}
		g.reassign()
		if got := g.imbalance(); got != 1 {
			t.Fatalf("got %v after the rebalance, want 1", got)
		}
	}
}

func TestCheckLoadUsesTheLowerBoundWithoutARule(t *testing.T) {
	slowtest.SkipIfShort(t)
	for r := range randomtest.Cases(t, 50) {
		for _, a := range []assign.Assignor{assign.Balanced{}, assign.Prefer("nil", nil), assign.LimitMoves(assign.Balanced{}, 1), assign.RoundRobin()} {
			g := newWeightedGroup(t, a, 2+r.IntN(7), randomLoad(r, 1+r.IntN(40)))
			g.heat("m0")
			group := g.adopted.group.Clone()
			group.Topics[0].Weights = g.weights
			if got, want := g.imbalance(), replan.Imbalance(group, g.adopted.Sent()); got != want {
				t.Fatalf("%s: got %v, want %v", a.Name(), got, want)
			}
		}
	}
}

func TestCheckLoadIgnoresMoveLimits(t *testing.T) {
	rule := assign.Prefer("two", func(c assign.Candidate) bool { return c.Member.ID != "m2" })
	rule.MaxMoves = 1
	g := newWeightedGroup(t, assign.LimitMoves(rule, 1), 3, slices.Repeat([]float64{1}, 24))
	g.heat("m0")
	if got := g.imbalance(); got != 1.5 {
		t.Errorf("got %v, want 1.5", got)
	}
}

func TestCheckLoadTakesTurnsWithARebalance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var running atomic.Int32
		rule := assign.Prefer("slow", func(assign.Candidate) bool {
			defer running.Add(-1)
			if running.Add(1) > 1 {
				t.Error("got concurrent calls of the rule, want one at a time")
			}
			time.Sleep(time.Second)
			return true
		})
		g := newWeightedGroup(t, rule, 1, []float64{1})
		for _, delay := range []time.Duration{0, 2 * time.Millisecond} {
			adopted := g.adopted
			checked := make(chan error)
			time.AfterFunc(delay, func() {
				_, err := g.planner.CheckLoad(t.Context(), adopted, settings)
				checked <- err
			})
			time.Sleep(time.Millisecond)
			g.reassign()
			if err := <-checked; err != nil || g.adopted.failure != nil {
				t.Errorf("got the errors %v and %v, want none", err, g.adopted.failure)
			}
		}
	})
}

func TestCheckLoadReportsAFailingRule(t *testing.T) {
	for want, fail := range map[string]func(context.Context){
		"panicked":       func(context.Context) { panic("bug") },
		"did not return": func(ctx context.Context) { <-ctx.Done() },
	} {
		synctest.Test(t, func(t *testing.T) {
			var calls atomic.Int32
			rule := assign.Prefer("failing", func(assign.Candidate) bool {
				if calls.Add(1) == 2 {
					fail(t.Context())
				}
				return true
			})
			g := newWeightedGroup(t, rule, 1, []float64{1})
			if _, err := g.planner.CheckLoad(t.Context(), g.adopted, settings); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("got the error %v, want one with %q", err, want)
			}
			g.reassign()
			// A rule that is still running must not be called again.
			wantFallback := want == "did not return"
			if fellBack := g.adopted.failure != nil; fellBack != wantFallback {
				t.Errorf("got the failure %v in the next rebalance, want a fallback: %t", g.adopted.failure, wantFallback)
			}
		})
	}
}
