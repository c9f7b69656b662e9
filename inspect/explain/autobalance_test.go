package explain

import (
	"slices"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/inspect/watch"
)

type loadCase struct {
	name    string
	seen    []Observation
	cause   Cause
	forLoad int
}

func loadCases() []loadCase {
	leader := func(count int32, partitions ...int32) watch.Member {
		m := member("a-1", partitions...)
		m.LoadRebalances = count
		return m
	}
	record := func(seconds float64, generation int32, members ...watch.Member) Observation {
		return with("cooperative-sticky", logged(seconds, generation, members...))
	}
	b, relieved := member("b-1", 2, 3), member("b-1", 2)
	start := record(0, 1, leader(0, 0, 1), b)
	move := func(revoking float64) []Observation {
		return []Observation{start, record(600, 2, leader(1, 0, 1), relieved), record(600+revoking, 3, leader(1, 0, 1, 3), relieved)}
	}
	often := []Observation{start}
	for n := int32(1); n <= 10; n++ { // partition 3 moves back and forth
		seconds, after := 60*float64(n), []watch.Member{leader(n, 0, 1), b}
		if n%2 == 1 {
			after = []watch.Member{leader(n, 0, 1, 3), relieved}
		}
		often = append(often, record(seconds, 2*n, leader(n, 0, 1), relieved), record(seconds+3, 2*n+1, after...))
	}
	reason := func(detail string) []Observation {
		return slices.Concat(loggedRebalances(0, 1, 1, 1, "a-1", "b-1"), []Observation{
			joining(20, "a-1"), joining(20.1, "b-1"),
			loggedEvent(20.3, MemberEvent{Member: "a-1", Kind: "planned", Protocol: "range", Generation: 2, Causes: []MemberEventCause{{Kind: "forced", Detail: detail}}}),
			assigned(20.4, "a-1", 2), assigned(20.4, "b-1", 2),
		})
	}
	return []loadCase{
		{"the offsets log", move(3), Fine, 1},
		{"the busy member is slow to revoke", move(40), Fine, 1},
		{"polls that miss the first phase", []Observation{
			polled(0, "Stable", leader(4, 0, 1), b), polled(9, "Stable", leader(4, 0, 1), b), polled(10, "Stable", leader(5, 0, 1, 3), relieved),
		}, Fine, 1},
		{"ten in ten minutes", often, Fine, 10},
		{"the leader's log", reason("AutoBalance: a member is at 130% of its capacity"), Fine, 1},
		{"postponed moves", reason("making postponed partition moves"), Fine, 1},
		{"Replan", reason("the config changed"), Fine, 0},
		{"a later rebalance", append(move(3), record(900, 4, leader(1, 0, 1, 3), relieved)), Unexplained, 1},
		{"a count from before the observed period", []Observation{record(0, 7, leader(3, 0, 1), b), record(600, 8, leader(3, 0, 1, 3), relieved)}, Unexplained, 0},
		{"a member joins at the same time", []Observation{start, record(600, 2, leader(1, 0, 1), relieved, member("c-1"))}, Fine, 0},
	}
}

func TestLoadRebalancesAreRecognizedAndNoFault(t *testing.T) {
	for _, c := range loadCases() {
		d := Diagnose("g", c.seen, Limits{})
		forLoad := 0
		for _, a := range d.Accounts {
			forLoad += a.AutoBalance
		}
		v := d.Verdicts[0]
		if len(d.Verdicts) != 1 || v.Cause != c.cause || forLoad != c.forLoad {
			t.Errorf("%s: got verdicts %+v and %d load rebalances, want only %s and %d", c.name, d.Verdicts, forLoad, c.cause, c.forLoad)
		}
		if v.Cause == Fine && (v.Do != doNothing || strings.Contains(v.Says, "AutoBalance") != (c.forLoad > 0)) {
			t.Errorf("%s: got %q and the advice %q, want no advice, and AutoBalance named only if it triggered a rebalance", c.name, v.Says, v.Do)
		}
	}
}
