package member

import (
	"context"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

// caused plays a round and returns why it happened, as OnPlan is told. Where OnPlan is
// not asked it is what the event tells.
func (l *leader) caused(partitions int32, members ...*kmsg.JoinGroupResponseMember) string {
	l.t.Helper()
	l.round(partitions, members...)
	planned := l.of(EventPlanned)
	return planned[len(planned)-1].Reason
}

func (l *leader) saysOf(topics []string, traits Traits, owned ...int32) []byte {
	l.t.Helper()
	encoded, err := traits.encode()
	if err != nil {
		l.t.Fatal(err)
	}
	return encodeSubscription(l.balancer.protocol, topics, []assign.TopicPartitions{{Topic: "t", Partitions: owned}}, l.generation, encoded)
}

func TestARoundTellsWhyItHappened(t *testing.T) {
	l := newLeader(t, HooksConfig{})
	static := func(id string, metadata []byte) *kmsg.JoinGroupResponseMember {
		m := joined(id, metadata)
		m.InstanceID = kmsg.StringPtr("i1")
		return m
	}
	t4, drained := []string{"t"}, Traits{Draining: true}
	for _, step := range []struct {
		want    string
		members []*kmsg.JoinGroupResponseMember
	}{
		{"first", []*kmsg.JoinGroupResponseMember{joined("me", l.says())}},
		{"unknown", []*kmsg.JoinGroupResponseMember{joined("me", l.says(0, 1, 2, 3))}},
		{"joined you; joined one", []*kmsg.JoinGroupResponseMember{joined("me", l.says(0, 1, 2, 3)), joined("you", l.says()), static("one", l.says())}},
		{"revoked", []*kmsg.JoinGroupResponseMember{joined("me", l.says(0, 1)), joined("you", l.says()), static("one", l.says())}},
		{"restarted two: previously one", []*kmsg.JoinGroupResponseMember{joined("me", l.says(0, 1)), joined("you", l.says(2)), static("two", l.says(3))}},
		{"traits you: started draining", []*kmsg.JoinGroupResponseMember{joined("me", l.says(0, 1)), joined("you", l.saysOf(t4, drained, 2)), static("two", l.says(3))}},
		{"left you", []*kmsg.JoinGroupResponseMember{joined("me", l.says(0, 1)), static("two", l.says(3))}},
		{"joined bad: unreadable metadata", []*kmsg.JoinGroupResponseMember{joined("me", l.says(0, 1)), static("two", l.says(2, 3)), joined("bad", garbled)}},
		{"left bad; left two", []*kmsg.JoinGroupResponseMember{joined("me", l.says(0, 1))}},
	} {
		if got := l.caused(4, step.members...); got != step.want {
			t.Errorf("got %q, want %q", got, step.want)
		}
	}
	if got := l.caused(6, joined("me", l.says(0, 1, 2, 3))); got != "topic t: 6 partitions instead of 4" {
		t.Errorf("got %q", got)
	}
	l.hooks.Replan("the weights changed")
	l.hooks.Replan("so did the weather")
	if got := l.caused(6, joined("me", l.says(0, 1, 2, 3, 4, 5))); got != "forced: the weights changed; forced: so did the weather" {
		t.Errorf("got %q", got)
	}
	if got := l.caused(6, joined("me", l.says(0, 1, 2, 3, 4, 5))); got != "unknown" {
		t.Errorf("a reason counts once: %q", got)
	}
}

func TestEachTraitThatChangesIsACause(t *testing.T) {
	l := newLeader(t, HooksConfig{})
	l.round(4, joined("me", l.says()), joined("you", l.says()))
	for _, step := range []struct {
		want   string
		traits Traits
	}{
		{"capacity 2 instead of 1", Traits{Capacity: 2}},
		{"MaxPartitions 1 instead of none", Traits{Capacity: 2, MaxPartitions: 1}},
		{"MaxWeight 2.5 instead of none", Traits{Capacity: 2, MaxPartitions: 1, MaxWeight: 2.5}},
		{"MaxPartitions none instead of 1", Traits{Capacity: 2, MaxWeight: 2.5}},
		{"labels", Traits{Capacity: 2, MaxWeight: 2.5, Labels: map[string]string{"a": "b"}}},
		{"started draining", Traits{Capacity: 2, MaxWeight: 2.5, Labels: map[string]string{"a": "b"}, Draining: true}},
		{"stopped draining", Traits{}},
	} {
		if got := l.caused(4, joined("me", l.says()), joined("you", l.saysOf([]string{"t"}, step.traits))); got != "traits you: "+step.want {
			t.Errorf("got %q, want %q", got, step.want)
		}
	}
}

func TestAMemberThatSubscribesAnewIsACause(t *testing.T) {
	l := newLeader(t, HooksConfig{})
	l.round(2, joined("me", l.says()), joined("you", l.says()))
	other := joined("you", l.saysOf([]string{"t", "u"}, Traits{}))
	l.balancer.JoinGroupMetadata([]string{"t"}, nil, l.generation)
	r, topics, err := l.balancer.MemberBalancer([]kmsg.JoinGroupResponseMember{*joined("me", l.says()), *other})
	if err != nil || len(topics) != 2 {
		t.Fatal(topics, err)
	}
	r.Balance(map[string]int32{"t": 2, "u": 1})
	if got := r.(*round).causes; len(got) != 1 || got[0] != (Cause{Kind: CauseSubscription, Member: "you"}) {
		t.Errorf("got %v", got)
	}
}

func TestManyCausesAreToldInFewWords(t *testing.T) {
	l := newLeader(t, HooksConfig{})
	l.round(4, joined("me", l.says()))
	members := []*kmsg.JoinGroupResponseMember{joined("me", l.says())}
	for _, id := range strings.Split("abcdefghijkl", "") {
		members = append(members, joined(id, l.says()))
	}
	if got := l.caused(4, members...); !strings.HasSuffix(got, "joined h; and 4 more") {
		t.Errorf("got %q", got)
	}
}

func TestOnPlanKnowsThePlanBefore(t *testing.T) {
	var seen Round
	l := newLeader(t, HooksConfig{OnPlan: func(_ context.Context, round Round) (assign.Plan, error) {
		seen = round
		return round.Proposed, nil
	}})
	given := l.round(4, joined("me", l.says()), joined("you", l.says()))
	if seen.Previous != nil || seen.PreviousMembers != nil || len(seen.Causes) != 1 || seen.Causes[0].Kind != CauseFirst {
		t.Errorf("got %+v", seen)
	}
	l.round(4, joined("me", l.says(given["me"]...)))
	var ids []string
	for _, m := range seen.PreviousMembers {
		ids = append(ids, m.ID)
	}
	if !slices.Equal(ids, []string{"me", "you"}) || seen.Previous.Count("you") != 2 {
		t.Errorf("got %v with %v", ids, seen.Previous)
	}
}

// A plan may name topics of which it gives a member nothing. They are sent in no round, also
// not in the one that only completes it, and the assignor's own plan stays as it is.
func TestTopicsWithoutPartitionsAreNotSent(t *testing.T) {
	for name, onPlan := range map[string]func(context.Context, Round) (assign.Plan, error){
		"of the assignor": nil,
		"of OnPlan": func(_ context.Context, r Round) (assign.Plan, error) {
			r.Proposed.Assignment["me"] = []assign.TopicPartitions{{Topic: "t"}}
			return r.Proposed, nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			all := assign.Assignment{"me": {{Topic: "t"}}, "you": {{Topic: "t", Partitions: []int32{0, 1}}}}
			l := newLeader(t, HooksConfig{OnPlan: onPlan, Protocols: []Protocol{{Assignor: assign.New("hollow", func(assign.Group) (assign.Plan, error) {
				return assign.Plan{Assignment: all}, nil
			})}}})
			given := l.round(2, joined("me", l.says(1)), joined("you", l.says(0)))
			given = l.round(2, joined("me", l.says()), joined("you", l.says(given["you"]...)))
			if len(given["you"]) != 2 {
				t.Errorf("got %v", given)
			}
			for _, e := range l.of(EventPlanned) {
				for id, list := range e.Plan.Assignment {
					for _, tp := range list {
						if len(tp.Partitions) == 0 {
							t.Errorf("%s gets nothing of %q in generation %d", id, tp.Topic, e.Generation)
						}
					}
				}
			}
			if len(all["me"]) != 1 {
				t.Errorf("the assignor's plan became %v", all)
			}
		})
	}
}

// Whether all that is owned was given is told as a look at each partition by itself tells
// it, in whatever order the given ones are.
func TestWithin(t *testing.T) {
	some := func(r *rand.Rand) (list []assign.TopicPartitions) {
		for range r.IntN(5) {
			tp := assign.TopicPartitions{Topic: []string{"a", "b", "c"}[r.IntN(3)]}
			for range r.IntN(4) {
				tp.Partitions = append(tp.Partitions, int32(r.IntN(6)))
			}
			list = append(list, tp)
		}
		return list
	}
	in := func(list []assign.TopicPartitions, topic string, p int32) bool {
		return assign.Plan{Assignment: assign.Assignment{"m": list}}.Clone().Assignment.Owners()[topic][p] == "m"
	}
	all, not := 0, 0
	for r := range randomtest.Cases(t, 2000) {
		owned, given := some(r), some(r)
		if r.IntN(2) == 0 {
			given = append(given, owned...)
		}
		want := true
		for _, tp := range owned {
			for _, p := range tp.Partitions {
				want = want && in(given, tp.Topic, p)
			}
		}
		a := assign.Assignment{"m": owned}.Clone()
		a.Sort()
		distinct := a["m"]
		for i := range distinct { // what is owned is so once
			distinct[i].Partitions = slices.Compact(distinct[i].Partitions)
		}
		if got := within(distinct, inOrder(given)); got != want {
			t.Fatalf("%v within %v: %v", distinct, given, got)
		}
		if want {
			all++
		} else {
			not++
		}
	}
	randomtest.Showed(t, "a list within another", all, 200)
	randomtest.Showed(t, "a list that is not", not, 200)
}

func TestARoundThatCompletesAPlanAsksNobodyAgain(t *testing.T) {
	asked := 0
	cfg := HooksConfig{OnPlan: func(_ context.Context, round Round) (assign.Plan, error) {
		asked++
		if asked > 1 {
			round.Proposed.Move("t", 0, "me") // another decision each time
		}
		return round.Proposed, nil
	}}
	l := newLeader(t, cfg)
	l.round(4, joined("me", l.says()))
	first := l.round(4, joined("me", l.says(0, 1, 2, 3)), joined("you", l.says()))
	if asked != 2 || count(first) >= 4 {
		t.Fatalf("OnPlan was asked %d times, and %v is given while some must be withheld", asked, first)
	}
	second := l.round(4, joined("me", l.says(first["me"]...)), joined("you", l.says()))
	if asked != 2 {
		t.Errorf("OnPlan was asked again by the round that gives out what was withheld")
	}
	if count(second) != 4 || !slices.Contains(second["me"], 0) {
		t.Errorf("the plan was not completed: %v", second)
	}
	if r := l.balancer.hooks.adopted; !reflect.DeepEqual(r.sent, assign.Withhold(r.group, r.target)) {
		t.Errorf("sent %v, where Withhold leaves %v", r.sent, assign.Withhold(r.group, r.target))
	}
	// Another member is another question.
	l.round(4, joined("me", l.says(second["me"]...)), joined("you", l.says(second["you"]...)), joined("they", l.says()))
	if asked != 3 {
		t.Errorf("OnPlan was asked %d times, want 3: a member joined", asked)
	}
}

func TestAPlanThatAMemberDoesNotFollowIsMadeAgain(t *testing.T) {
	asked := 0
	l := newLeader(t, HooksConfig{OnPlan: func(_ context.Context, round Round) (assign.Plan, error) {
		asked++
		return round.Proposed, nil
	}})
	l.round(2, joined("me", l.says()))
	l.round(2, joined("me", l.says(0, 1)), joined("you", l.says()))
	l.round(2, joined("me", l.says(0, 1)), joined("you", l.says())) // it keeps what it was to give up
	if asked != 3 {
		t.Errorf("OnPlan was asked %d times, want 3", asked)
	}
}

func TestAFallbackHoldsForOneRound(t *testing.T) {
	fails := true
	l := newLeader(t, HooksConfig{Protocols: []Protocol{{Assignor: assign.New("balanced", func(g assign.Group) (assign.Plan, error) {
		if fails {
			return assign.Plan{}, errors.New("not now")
		}
		return assign.Balanced{}.Assign(g)
	})}}})
	first := l.round(6, joined("me", l.says(0, 1, 2, 3)), joined("you", l.says()), joined("bad", garbled))
	fails = false
	second := l.round(6, joined("me", l.says(first["me"]...)), joined("you", l.says(first["you"]...)), joined("bad", garbled))
	third := l.round(6, joined("me", l.says(second["me"]...)), joined("you", l.says(second["you"]...)), joined("bad", garbled))
	if len(third["me"]) != 3 || len(third["you"]) != 3 {
		t.Errorf("got %v, %v and %v: the plan that was kept for want of another stands", first, second, third)
	}
}

func TestReplanAsksAgainAlsoWhereAPlanWouldBeCompleted(t *testing.T) {
	asked := 0
	l := newLeader(t, HooksConfig{OnPlan: func(_ context.Context, round Round) (assign.Plan, error) {
		asked++
		return round.Proposed, nil
	}})
	first := l.round(4, joined("me", l.says(0, 1, 2, 3)), joined("you", l.says()))
	l.hooks.Replan("the weights changed")
	l.round(4, joined("me", l.says(first["me"]...)), joined("you", l.says()))
	if asked != 2 {
		t.Errorf("OnPlan was asked %d times, want 2", asked)
	}
}
