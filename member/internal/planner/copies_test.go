package planner

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/scrambletest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member/internal/events"
)

// A scrambler scrambles the values that callbacks received or returned. A nil scrambler does nothing.
type scrambler struct {
	r    *rand.Rand
	kept []func()
}

// keep has *value scrambled at the next call of scramble.
func keep[T any](v *scrambler, value *T) {
	if v != nil {
		v.kept = append(v.kept, func() { scrambletest.Scramble(v.r, value) })
	}
}

func (v *scrambler) scramble() {
	if v != nil {
		for _, f := range v.kept {
			f()
		}
		v.kept = nil
	}
}

// randomRebalances runs the rebalances that seed determines, and returns a transcript of everything that
// the leader sent or passed to a callback. seen counts the situations that occurred.
func randomRebalances(t *testing.T, seed uint64, v *scrambler, seen map[string]int) (transcript []string) {
	r := rand.New(rand.NewPCG(seed, 0))
	record := func(what string, value any) { transcript = append(transcript, fmt.Sprintf("%s %+v", what, value)) }

	cfg := Config{HonorRefusals: r.IntN(2) == 0}
	if r.IntN(4) == 0 {
		cfg.Hold = Hold{For: time.Hour, Label: "name"}
	}
	cfg.Weights = func(_ context.Context, topics []assign.Topic) (map[string][]float64, error) {
		record("Weights", topics)
		keep(v, &topics)
		v.scramble()
		weights := map[string][]float64{"t": {1, 2, float64(r.IntN(9))}}
		keep(v, new(weights))
		return weights, nil
	}
	// decide is the body of the assignor and of OnPlan.
	decide := func(plan assign.Plan) (assign.Plan, error) {
		plan = plan.Clone()
		v.scramble()
		plan.Data = map[string][]byte{"me": {byte(r.IntN(100))}}
		keep(v, new(plan))
		return plan, []error{ErrVeto, errors.New("failed"), nil, nil, nil, nil, nil, nil}[r.IntN(8)]
	}
	if r.IntN(3) > 0 {
		cfg.OnPlan = func(_ context.Context, p Proposal) (assign.Plan, error) {
			record("OnPlan", p)
			seen["held members"] += len(p.Held)
			keep(v, &p)
			return decide(p.Proposed)
		}
	}
	inner := []assign.Assignor{assign.Balanced{}, assign.RoundRobin()}[r.IntN(2)]
	assignor := assign.New("custom", func(g assign.Group) (assign.Plan, error) {
		record("Assign", g)
		keep(v, &g)
		plan, err := inner.Assign(g)
		if err != nil {
			return plan, err
		}
		return decide(plan)
	})
	assignor = []assign.Assignor{assignor, assign.Partial(assignor), assign.LimitMoves(assignor, 2), inner}[r.IntN(4)]

	l := &leader{t: t, protocol: cooperative(assignor), settings: settings, passive: r.IntN(5) == 0}
	l.protocol.Cooperative = r.IntN(4) > 0
	l.planner = newPlanner(cfg, func(e events.Event) {
		record("OnEvent", []any{e.Kind, e.Err, e.Causes})
		seen[string(e.Kind)]++
		if e.Kind == events.Planned {
			record("planned", []any{*e.Plan, *e.Stats})
			seen["withheld partitions"] += len(e.Plan.Withheld)
		}
		keep(v, &e)
		v.scramble()
	})

	partitions, owned := 3+r.Int32N(10), owners{}
	present := map[string]bool{"me": true}
	ids := []string{"me", "a", "b", "c"}
	for range 8 {
		if id := ids[r.IntN(len(ids))]; id != "me" {
			present[id] = !present[id]
		}
		var members []joinedMember
		for _, id := range ids {
			if present[id] {
				members = append(members, l.memberWith(id, memberbytes.Traits{Labels: map[string]string{"name": id}}, owned[id]...))
			}
		}
		sent := l.sync(partitions, members...)
		record("sent", sent)
		clear(owned)
		for id, encoded := range sent {
			a, err := kgo.ParseConsumerSyncAssignment(encoded)
			if err != nil {
				t.Fatal(err)
			}
			owned[id] = a["t"]
		}
		v.scramble()
	}
	return transcript
}

func TestCallbacksMayModifyTheirArgumentsAndResults(t *testing.T) {
	slowtest.SkipIfShort(t)
	seen := make(map[string]int)
	for r := range randomtest.Cases(t, 80) {
		seed := r.Uint64()
		var want, got []string
		synctest.Test(t, func(t *testing.T) { // plans name the time at which a Hold ends
			want, got = randomRebalances(t, seed, nil, seen), randomRebalances(t, seed, &scrambler{r: r}, seen)
		})
		for i := range min(len(got), len(want)) {
			if got[i] != want[i] {
				t.Fatalf("step %d:\ngot  %s\nwant %s", i, got[i], want[i])
			}
		}
		if len(got) != len(want) {
			t.Fatalf("got %d steps, want %d", len(got), len(want))
		}
	}
	for _, what := range []string{"held members", "withheld partitions", string(events.Vetoed), string(events.Fallback)} {
		randomtest.Showed(t, what, seen[what], 20)
	}
}

func TestStatsDescribeThePlanThatIsSentAfterAVeto(t *testing.T) {
	l := newLeader(t, Config{OnPlan: func(context.Context, Proposal) (assign.Plan, error) { return assign.Plan{}, ErrVeto }})
	l.rebalance(4, l.member("me", 0, 1, 2, 3), l.member("a"))
	if got := l.planned().Stats.MovedPartitions; got != 0 {
		t.Errorf("got %d moved partitions, want 0", got)
	}
}
