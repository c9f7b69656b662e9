package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestLagSpreadNamesTheVerdictsOwnMember(t *testing.T) {
	slow, other := member("slow-1", 0), member("other-1", 1)
	load := Observation{At: at(600), Source: SourcePoll, Load: &Load{Member: slow.MemberRef, Utilization: 1.5, Lag: 1835, Topic: "orders"}}
	// The other member has more lag than the slow one.
	beside := func(until int64, position func(second int64) int64) []Observation {
		history, backlog := consumption(5, 599, func(s int64) int64 { return 7 * s })
		backlog.Owner = &slow.MemberRef
		otherHistory, otherBacklog := consumption(5, until, position)
		otherHistory.Partition, otherBacklog.Partition, otherBacklog.Owner = 1, 1, &other.MemberRef
		return []Observation{
			polled(595, "Stable", slow, other), polled(600, "Stable", slow, other),
			{At: at(600), Source: SourcePoll, Offsets: history}, {At: at(600), Source: SourcePoll, Backlog: backlog},
			{At: at(600), Source: SourcePoll, Offsets: otherHistory}, {At: at(600), Source: SourcePoll, Backlog: otherBacklog},
		}
	}
	for name, test := range map[string]struct {
		seen []Observation
		want []Cause
	}{
		"stalled":             {beside(100, fullSpeed), []Cause{FallingBehind, Stalled}},
		"stalled, with loads": {append(beside(100, fullSpeed), load), []Cause{Overloaded, Stalled}},
		"steadily delayed":    {beside(599, func(s int64) int64 { return 10 * max(s-200, 0) }), []Cause{FallingBehind}},
	} {
		d := Diagnose("g", test.seen, Limits{})
		if got := slices.Sorted(slices.Values(causesOf(d))); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
		for _, v := range d.Verdicts {
			own, foreign := slow.ID, other.ID
			if v.Cause == Stalled {
				own, foreign = foreign, own
			}
			if text := fmt.Sprint(v.Says, v.Evidence); !strings.Contains(text, own) || strings.Contains(text, foreign) {
				t.Errorf("%s: got %s: %s; want it to name only %s", name, v.Cause, text, own)
			}
		}
	}
}
