package planner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member/internal/events"
)

func TestMembersKeepTheirPartitionsIfUserCodeFails(t *testing.T) {
	assignor := func(f func() error) assign.Assignor {
		return assign.New("a", func(assign.Group) (assign.Plan, error) { return assign.Plan{}, f() })
	}
	weights := func(f func(context.Context) []float64) Config {
		return Config{Weights: func(ctx context.Context, _ []assign.Topic) (map[string][]float64, error) {
			return map[string][]float64{"t": f(ctx)}, nil
		}}
	}
	onPlan := func(f func(context.Context, *assign.Plan) error) Config {
		return Config{OnPlan: func(ctx context.Context, p Proposal) (assign.Plan, error) {
			err := f(ctx, &p.Proposed)
			return p.Proposed, err
		}}
	}
	for name, c := range map[string]struct {
		assignor assign.Assignor
		cfg      Config
		kind     events.Kind // Fallback by default
		want     string
	}{
		"assignor panics":           {assignor: assignor(func() error { panic("boom") }), want: "the assignor panicked: boom"},
		"assignor fails":            {assignor: assignor(func() error { return errors.New("no") }), want: `assignor "a" failed: no`},
		"assignor omits partitions": {assignor: assignor(func() error { return nil }), want: "t[0] is unassigned"},
		"assignor times out":        {assignor: assignor(func() error { time.Sleep(time.Hour); return nil }), want: "did not return within 15s"},

		"Weights panics":      {cfg: weights(func(context.Context) []float64 { panic("boom") }), want: "without weights: Weights panicked: boom"},
		"Weights times out":   {cfg: weights(func(context.Context) []float64 { time.Sleep(time.Hour); return nil }), want: "without weights: Weights did not return within 7.5s"},
		"weights are invalid": {cfg: weights(func(context.Context) []float64 { return []float64{-1} }), want: "weight -1"},

		"measuring times out": {cfg: Config{Measured: func(_ context.Context, g assign.Group, a assign.Assignor) (assign.Group, assign.Assignor, error) {
			time.Sleep(time.Hour)
			return g, a, nil
		}}, want: "without weights: Weights did not return within 7.5s"},

		"OnPlan sends too much data": {cfg: onPlan(func(_ context.Context, p *assign.Plan) error {
			p.Data = map[string][]byte{"me": make([]byte, 2<<10+1)}
			return nil
		}), want: "at most 2048"},
		"OnPlan vetoes":    {cfg: onPlan(func(context.Context, *assign.Plan) error { return fmt.Errorf("too much: %w", ErrVeto) }), kind: events.Vetoed, want: "too much"},
		"OnPlan fails":     {cfg: onPlan(func(context.Context, *assign.Plan) error { return errors.New("no") }), want: "OnPlan failed: no"},
		"OnPlan panics":    {cfg: onPlan(func(context.Context, *assign.Plan) error { panic("boom") }), want: "OnPlan panicked: boom"},
		"OnPlan times out": {cfg: onPlan(func(context.Context, *assign.Plan) error { time.Sleep(time.Hour); return nil }), want: "OnPlan did not return within 15s"},
		"OnPlan assigns a partition twice": {cfg: onPlan(func(_ context.Context, p *assign.Plan) error {
			p.Give("me", "t", 0)
			p.Give("other", "t", 0)
			return nil
		}), want: "OnPlan failed"},
		"OnPlan assigns to a non-member": {cfg: onPlan(func(_ context.Context, p *assign.Plan) error { p.Move("t", 0, "nobody"); return nil }), want: "OnPlan failed: invalid plan"},
		"OnPlan returns an empty plan":   {cfg: onPlan(func(_ context.Context, p *assign.Plan) error { *p = assign.Plan{}; return nil }), want: "is unassigned"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLeader(t, c.cfg)
				if c.assignor != nil {
					l.protocol = cooperative(c.assignor)
				}
				wantOwners(t, l.rebalance(4, l.member("me", 0, 3), l.member("other", 2)), owners{"me": {0, 3}, "other": {1, 2}})
				kind := cmp.Or(c.kind, events.Fallback)
				if got := l.eventsOf(kind); len(got) != 1 || !strings.Contains(got[0].Err.Error(), c.want) {
					t.Errorf("got %s events %v, want one with %q", kind, got, c.want)
				}
				if n, matches := len(l.eventsOf(events.Planned)), l.adopted.Matches(inT(0, 3)); n != 1 || !matches {
					t.Errorf("got %d Planned events and Matches %t, want 1 and true, so that the term starts", n, matches)
				}
				time.Sleep(2 * time.Hour) // until the calls that timed out return
			})
		})
	}
}

func TestOnPlanDecidesTheTarget(t *testing.T) {
	var seen Proposal
	l := newLeader(t, Config{OnPlan: func(_ context.Context, p Proposal) (assign.Plan, error) {
		seen = p
		for n := range int32(4) {
			p.Proposed.Move("t", n, "other")
		}
		return p.Proposed, nil
	}})
	// Partition 0 is withheld for its owner, and 1 and 3 for the isolated member.
	wantOwners(t, l.rebalance(4, l.member("me", 0), l.member("other", 2), joined("bad", unreadable)), owners{"me": nil, "other": {2}, "bad": nil})
	if seen.Leader != "me" || seen.Group != "g" || seen.Generation != 1 || seen.Protocol != "balanced" || !seen.Cooperative ||
		!slices.Equal(seen.Isolated, []string{"bad"}) || seen.Previous != nil || seen.Stats.Partitions != 4 {
		t.Errorf("got proposal %+v, want generation 1 of g, led cooperatively by me, with 4 partitions and bad isolated", seen)
	}

	for id := range seen.Proposed.Assignment { // the user may keep and modify the plan
		seen.Proposed.Assignment[id] = nil
	}
	l.rebalance(4, l.member("me"), l.member("other", 2))
	if want := (assign.Assignment{"other": inT(2)}); !seen.Previous.Equal(want) {
		t.Errorf("got Previous %v, want %v", seen.Previous, want)
	}
}

func TestOnPlanGetsThePreviousAssignment(t *testing.T) {
	var seen Proposal
	l := newLeader(t, Config{OnPlan: func(_ context.Context, p Proposal) (assign.Plan, error) {
		seen = p
		return p.Proposed, nil
	}})
	got := l.rebalance(4, l.member("me"), l.member("you"))
	if seen.Previous != nil || seen.PreviousMembers != nil || !slices.Equal(seen.Causes, []events.Cause{{Kind: events.CauseFirst}}) {
		t.Errorf("got first proposal %+v, want no previous assignment and the cause first", seen)
	}
	l.rebalance(4, l.member("me", got["me"]...))
	var ids []string
	for _, m := range seen.PreviousMembers {
		ids = append(ids, m.ID)
	}
	if !slices.Equal(ids, []string{"me", "you"}) || seen.Previous.Count("you") != 2 {
		t.Errorf("got previous members %v with %v, want me and you, with 2 partitions each", ids, seen.Previous)
	}
}

func TestATargetThatWithholdsIsRejected(t *testing.T) {
	l := newLeader(t, Config{OnPlan: func(_ context.Context, p Proposal) (assign.Plan, error) {
		return assign.Withhold(p.Problem, p.Proposed), nil
	}})
	wantCount(t, l.rebalance(4, l.member("me", 0, 1, 2, 3), l.member("you")), 4)
	if got := l.eventsOf(events.Fallback); len(got) != 1 || !errors.Is(got[0].Err, assign.ErrInvalidPlan) {
		t.Errorf("got Fallback events %v, want one with ErrInvalidPlan", got)
	}
}

func TestWeightsReachTheAssignor(t *testing.T) {
	l := newLeader(t, Config{Weights: func(_ context.Context, topics []assign.Topic) (map[string][]float64, error) {
		if len(topics) != 1 || topics[0].Name != "t" || topics[0].Partitions != 4 {
			t.Errorf("got topics %+v, want t with 4 partitions", topics)
		}
		return map[string][]float64{"t": {3, 1, 1, 1}}, nil
	}})
	got := l.rebalance(4, l.member("me"), l.member("other"))
	if !reflect.DeepEqual(got, owners{"me": {0}, "other": {1, 2, 3}}) && !reflect.DeepEqual(got, owners{"other": {0}, "me": {1, 2, 3}}) {
		t.Errorf("got assignment %v, want partition 0 alone on one member", got)
	}
}

func TestClassesReachTheAssignor(t *testing.T) {
	var got string
	l := newLeader(t, Config{Classes: map[string]string{"t": "tenant-7"}, OnPlan: func(_ context.Context, p Proposal) (assign.Plan, error) {
		got = p.Problem.Topics[0].Class
		return p.Proposed, nil
	}})
	l.rebalance(1, l.member("me"))
	if got != "tenant-7" {
		t.Errorf("got class %q, want tenant-7", got)
	}
}

func TestReplicaRacksComeFromTheClientsMetadata(t *testing.T) {
	r := newPlanner(Config{}, nil).Begin(Input{Protocol: cooperative(assign.Balanced{})})
	subscription := kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{"t", "u"}, Rack: new("r1")}
	r.Read([]joinedMember{joined("me", subscription.AppendTo(nil))})
	r.SetBalanceInfo(kgo.BalanceInfo{
		Topics: func() map[string]kgo.TopicMetadata {
			return map[string]kgo.TopicMetadata{"t": {Partitions: []kgo.PartitionMetadata{
				{Partition: 0, Leader: 2, Replicas: []int32{1, 2, 3}},
				{Partition: 2, Leader: 1, Replicas: []int32{1}}, // beyond the count that is assigned
			}}}
		},
		Brokers: func() map[int32]kgo.BrokerMetadata {
			return map[int32]kgo.BrokerMetadata{1: {NodeID: 1, Rack: new("r1")}, 2: {NodeID: 2, Rack: new("r2")}, 3: {NodeID: 3}}
		},
	})
	r.describeTopics(map[string]int32{"t": 2})
	want := []assign.Topic{{Name: "t", Partitions: 2, Racks: [][]string{{"r2", "r1", ""}, nil}}, {Name: "u", Racks: [][]string{}}}
	if !reflect.DeepEqual(r.group.Topics, want) {
		t.Errorf("got %+v, want %+v", r.group.Topics, want)
	}
}

func TestAnAssignorThatReusesItsSlicesCannotChangeOwnership(t *testing.T) {
	me, you := []int32{0, 1}, []int32{2, 3}
	l := newLeader(t, Config{})
	l.protocol = cooperative(assign.New("reuses", func(assign.Group) (assign.Plan, error) {
		return assign.Plan{Assignment: assign.Assignment{"me": inT(me...), "you": inT(you...)}}, nil
	}))
	l.rebalance(4, l.member("me"), l.member("you"))
	me[0], me[1], you[0], you[1] = 2, 3, 0, 1
	wantCount(t, l.rebalance(4, l.member("me", 0, 1), l.member("you", 2, 3)), 0) // all are moving
}

// This includes the rebalance that only completes a plan.
func TestTopicsWithoutPartitionsAreNotSent(t *testing.T) {
	for name, onPlan := range map[string]func(context.Context, Proposal) (assign.Plan, error){
		"from the assignor": nil,
		"from OnPlan": func(_ context.Context, p Proposal) (assign.Plan, error) {
			p.Proposed.Assignment["me"] = []assign.TopicPartitions{{Topic: "t"}}
			return p.Proposed, nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			own := assign.Assignment{"me": {{Topic: "t"}}, "you": inT(0, 1)}
			l := newLeader(t, Config{OnPlan: onPlan})
			l.protocol = cooperative(assign.New("fixed", func(assign.Group) (assign.Plan, error) { return assign.Plan{Assignment: own}, nil }))
			got := l.rebalance(2, l.member("me", 1), l.member("you", 0))
			wantShare(t, l.rebalance(2, l.member("me"), l.member("you", got["you"]...)), "you", 2)
			for _, e := range l.eventsOf(events.Planned) {
				for id, list := range e.Plan.Assignment {
					if slices.ContainsFunc(list, func(tp assign.TopicPartitions) bool { return len(tp.Partitions) == 0 }) {
						t.Errorf("generation %d: got %v for %s, want no empty topic", e.Generation, list, id)
					}
				}
			}
			if len(own["me"]) != 1 {
				t.Errorf("the assignor's plan became %v, want it unchanged", own)
			}
		})
	}
}
