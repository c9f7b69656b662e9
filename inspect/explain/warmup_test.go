package explain

import (
	"slices"
	"testing"

	"github.com/groupkit/groupkit/inspect/watch"
)

func warming(m watch.Member, ready bool, partitions ...int32) watch.Member {
	m.WarmUps = []watch.WarmUp{{Partitions: []watch.TopicPartitions{{Topic: "orders", Partitions: partitions}}, Ready: ready}}
	return m
}

func TestAWarmHandoverIsNoFault(t *testing.T) {
	// takeOver returns the three rebalances in which to takes partition p from another member, with two
	// minutes to warm up.
	takeOver := func(seconds float64, generation int32, from, to string, p int32, others ...watch.Member) []Observation {
		step := func(n int32, after float64, members ...watch.Member) Observation {
			return with("balanced", logged(seconds+after, generation+n, slices.Concat(members, others)...))
		}
		return []Observation{
			step(0, 0, member(from, p), warming(member(to), false, p)),
			step(1, 120, member(from), warming(member(to), true, p)),
			step(2, 121, member(from), member(to, p)),
		}
	}
	a, b := member("a-1", 0), member("b-1", 1)
	start := func(members ...watch.Member) []Observation {
		return []Observation{with("balanced", logged(0, 1, members...))}
	}
	// Each pod of a Deployment is replaced by one with another name.
	names := []string{"a-1", "b-1", "c-1", "d-1"}
	deployment := start(a, b, member("c-1", 2), member("d-1", 3))
	for p := range int32(len(names)) {
		var others []watch.Member
		for i, name := range names {
			if int32(i) != p {
				others = append(others, member(name, int32(i)))
			}
		}
		seconds, next := 600+130*float64(p), "new"+names[p]
		deployment = append(deployment, takeOver(seconds, 2+4*p, names[p], next, p, others...)...)
		deployment = append(deployment, with("balanced", logged(seconds+122, 5+4*p, append(others, member(next, p))...)))
		names[p] = next
	}
	stalled := takeOver(600, 2, "a-1", "c-1", 0)[0]

	for name, c := range map[string]struct {
		seen []Observation
		want Cause
	}{
		"a member joins": {slices.Concat(start(a), takeOver(600, 2, "a-1", "c-1", 0)), Fine},
		"Replan":         {slices.Concat(start(a, member("c-1")), takeOver(600, 2, "a-1", "c-1", 0)), Fine},
		"a member hands over": {slices.Concat(start(a, member("c-1")), takeOver(600, 2, "a-1", "c-1", 0),
			[]Observation{with("balanced", logged(722, 5, member("c-1", 0)))}), Fine},
		"a rolling restart": {slices.Concat(start(a, b),
			takeOver(600, 2, "a-1", "a-2", 0, b), []Observation{with("balanced", logged(722, 5, member("a-2", 0), b))},
			takeOver(730, 6, "b-1", "b-2", 1, member("a-2", 0)), []Observation{with("balanced", logged(852, 9, member("a-2", 0), member("b-2", 1)))}), RollingRestart},
		"a deployment":                       {deployment, RollingRestart},
		"another rebalance during a warm-up": {append(start(a), stalled, with("balanced", logged(660, 3, stalled.Record.Members...))), Unexplained},
	} {
		if d := Diagnose("g", c.seen, Limits{}); len(d.Verdicts) != 1 || d.Verdicts[0].Cause != c.want {
			t.Errorf("%s: got verdicts %+v, want only %s", name, d.Verdicts, c.want)
		}
	}
}
