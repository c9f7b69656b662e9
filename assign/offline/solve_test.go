package offline

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// Validates results against the original group after a full JSON round trip.
func TestResultsOfRandomProblemsAreValid(t *testing.T) {
	slowtest.SkipIfShort(t)
	for r := range randomtest.Cases(t, 150) {
		p := randomProblem(r)
		p.ID = "random"
		var in, out bytes.Buffer
		if err := json.NewEncoder(&in).Encode(p); err != nil {
			t.Fatal(err)
		}
		counts, err := Solver{Settle: true}.Run(t.Context(), &in, &out)
		if err != nil || counts.Problems != 1 || counts.Failed != 0 {
			t.Fatalf("got %+v, %v; want 1 result and no failure: %s", counts, err, &out)
		}
		var line struct {
			ID      string
			Results map[string]Outcome
		}
		if err := json.Unmarshal(out.Bytes(), &line); err != nil || line.ID != p.ID || len(line.Results) != len(p.Assignors) {
			t.Fatalf("got %+v, %v; want the problem's ID and one result per assignor", line, err)
		}
		for name, o := range line.Results {
			plan := assign.Plan{Assignment: o.Assignment, Unmet: o.Unmet}
			if err := assign.Validate(p.Group, plan); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if err := assign.Validate(p.Group, assign.Plan{Assignment: o.Settled}); err != nil {
				t.Fatalf("%s, settled: %v", name, err)
			}
			if !o.Settled.Equal(o.Assignment) || o.Rounds < 1 || o.Rounds > 2 || o.Unmet == nil || o.Stats.ElapsedNs <= 0 {
				t.Fatalf("%s: got %+v, want the target reached in 1 or 2 rebalances, non-nil Unmet and an elapsed time", name, o)
			}
			if got := assign.Measure(p.Group, plan); got != o.Stats.Stats {
				t.Fatalf("%s: stats %+v, want %+v", name, o.Stats.Stats, got)
			}
		}
	}
}

func randomProblem(r *rand.Rand) Problem {
	p := Problem{Options: DefaultOptions(), Assignors: Assignors()}
	racks := []string{"", "a", "b", "c"}
	var topics []string
	for n := range 1 + r.IntN(4) {
		t := assign.Topic{Name: fmt.Sprintf("t%d", n), Partitions: int32(r.IntN(12)), Class: racks[r.IntN(4)]}
		for range t.Partitions * int32(r.IntN(2)) {
			t.Weights = append(t.Weights, float64(r.IntN(9)))
			t.Racks = append(t.Racks, []string{racks[r.IntN(4)], racks[r.IntN(4)]})
		}
		topics = append(topics, t.Name)
		p.Group.Topics = append(p.Group.Topics, t)
	}
	for n := range r.IntN(6) {
		m := assign.Member{
			ID: fmt.Sprintf("m%d", n), Rack: racks[r.IntN(4)], Topics: append([]string{"gone"}, topics[r.IntN(len(topics)):]...),
			Capacity: float64(r.IntN(3)), Generation: int32(r.IntN(3)), Draining: r.IntN(5) == 0,
			Labels: map[string]string{"tier": racks[r.IntN(4)]},
		}
		for _, topic := range topics {
			m.Owned = append(m.Owned, assign.TopicPartitions{Topic: topic, Partitions: []int32{int32(r.IntN(14)) - 1}})
		}
		p.Group.Members = append(p.Group.Members, m)
	}
	if r.IntN(2) == 0 {
		p.Options = Options{
			Tolerance: float64(r.IntN(3)) / 10, MaxMoves: r.IntN(4), CoPartition: [][]string{{"t0", "t1"}},
			Pins: []assign.Pin{{Topic: "t0", Partitions: []int32{0, 99}, Label: "tier=a"}},
		}
	}
	return p
}

func TestOptionsReachBalanced(t *testing.T) {
	for _, test := range []struct {
		options string
		want    assign.Balanced
	}{
		{`{}`, assign.Balanced{Tolerance: 0.05}},
		{`{"tolerance":0}`, assign.Balanced{Tolerance: assign.Exact}},
		{`{"tolerance":0.2,"perTopic":false,"racks":false}`, assign.Balanced{Tolerance: 0.2, IgnoreTopics: true, IgnoreRacks: true}},
		{`{"maxMoves":3,"followerFetching":true}`, assign.Balanced{Tolerance: 0.05, MaxMoves: 3, FollowerFetching: true}},
		{`{"coPartition":[["t","u"]],"pins":[{"topic":"t","partitions":[1],"label":"a=b"}]}`, assign.Balanced{
			Tolerance: 0.05, CoPartition: [][]string{{"t", "u"}}, Pins: []assign.Pin{{Topic: "t", Partitions: []int32{1}, Label: "a=b"}},
		}},
	} {
		p, err := Parse([]byte(`{"id":"x","topics":[],"options":` + test.options + `}`))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Build("balanced", p.Options); err != nil || !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: got %+v, %v; want %+v", test.options, got, err, test.want)
		}
	}
}

func TestEveryAssignorHasItsName(t *testing.T) {
	for _, name := range Assignors() {
		a, err := Build(name, DefaultOptions())
		if name == "default" {
			name = "cooperative-sticky"
		}
		if err != nil || a.Name() != name {
			t.Errorf("Build(%q) = %v, %v; want an assignor with that name", name, a, err)
		}
	}
}

func TestAssignorFailureBecomesError(t *testing.T) {
	g := assign.Group{Members: []assign.Member{{ID: "a", Topics: []string{"t"}}}, Topics: []assign.Topic{{Name: "t", Partitions: 1}}}
	bad := assign.New("bad", func(assign.Group) (assign.Plan, error) { panic("no") })
	if _, err := (Solver{}).plan(bad, g); err == nil || err.Error() != "panic: no" {
		t.Errorf("got %v, want panic: no", err)
	}
	invalid := assign.New("invalid", func(assign.Group) (assign.Plan, error) { return assign.Plan{}, nil })
	if _, err := (Solver{}).plan(invalid, g); err == nil {
		t.Error("got no error for an invalid plan, want one")
	}
}

func TestRacksFirstAndSourcesSurviveARoundTrip(t *testing.T) {
	p, err := Parse([]byte(`{"id":"x","topics":[{"name":"t","partitions":2,"racks":[["b"],["a"]],"source":"s"}],
		"members":[{"id":"a","rack":"a","topics":["t"],"owned":[{"topic":"t","partitions":[0]}]},
		{"id":"b","rack":"b","topics":["t"],"owned":[{"topic":"t","partitions":[1]}]}],
		"assignors":["balanced","cooperative-sticky"],"options":{"racksFirst":true}}`))
	if err != nil {
		t.Fatal(err)
	}
	line, err := p.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	if again, err := Parse(line); err != nil || !again.Options.RacksFirst || again.Group.Topics[0].Source != "s" {
		t.Errorf("got %+v and the error %v, want %+v", again, err, p)
	}
	results, err := Solver{}.Solve(p)
	for _, name := range p.Assignors {
		if got := results[name].Stats.RackLocal; got != 2 {
			t.Errorf("%s: got %d local partitions and the error %v, want 2", name, got, err)
		}
	}
}
