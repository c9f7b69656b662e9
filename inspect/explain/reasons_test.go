package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func announced(o Observation, reason string) Observation {
	o.Record.Reason = reason
	return o
}

func TestReasonExplainsARebalanceOfTheSameMembers(t *testing.T) {
	a, b := member("a-1", 0), member("b-1", 1)
	for _, test := range []struct {
		reason string
		want   Cause
		text   string
	}{
		{"forced: tenant list changed", Fine, `the leader's reason: "forced: tenant list changed"`},
		{"traits b-1: started draining", Fine, "started draining"},
		{"topic orders: 4 partitions instead of 2", PartitionsChanged, "orders has 4 partitions instead of 2"},
		{"unknown", Unexplained, `"unknown"`},
		// These follow a fault.
		{"forced: retrying the assignment after a fallback", Unexplained, "after a fallback"},
		{"traits b-1: refused partitions", Unexplained, "refused partitions"},
		// The text is untrusted.
		{"forced: x; topic orders: gone", Fine, "gone"},
		{"forced: \x1b[2J\n", Fine, `\x1b[2J\n`},
		{"topic \x1b[2J: \n", PartitionsChanged, "\uFFFD[2J"},
	} {
		seen := []Observation{logged(0, 1, a, b), announced(logged(300, 2, a, b), test.reason), polled(600, "Stable", a, b)}
		d := Diagnose("g", seen, Limits{})
		text := fmt.Sprint(d.Verdicts)
		if !slices.Equal(causesOf(d), []Cause{test.want}) || !strings.Contains(text, test.text) || strings.ContainsAny(text, "\x1b\n") {
			t.Errorf("%q: got %q, want %s, with %q and without control characters", test.reason, text, test.want, test.text)
		}
		if want := []Reason{{at(300), 2, test.reason}}; !slices.Equal(d.Reasons, want) {
			t.Errorf("got the reasons %v, want %v", d.Reasons, want)
		}
	}
}

func TestReasonSurvivesTheLogOfAFollower(t *testing.T) {
	a, b := member("a-1", 0), member("b-1", 1)
	assigned := loggedEvent(300, MemberEvent{Member: "b-1", Kind: "assigned", Generation: 2, Protocol: "range"})
	seen := []Observation{logged(0, 1, a, b), announced(logged(300, 2, a, b), "forced: x"), assigned, polled(600, "Stable", a, b)}
	if got := causesOf(Diagnose("g", seen, Limits{})); !slices.Equal(got, []Cause{Fine}) {
		t.Errorf("got %v, want only fine", got)
	}
}
