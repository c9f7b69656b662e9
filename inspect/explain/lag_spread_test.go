package explain

import (
	"slices"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/inspect/watch"
)

func lagSpreadCases() []progressCase {
	// The first member falls behind in partition 0.
	behind := func(members ...watch.Member) []Observation {
		all := []Observation{
			polled(0, "Stable", members...), polled(30, "Stable", members...),
			{At: at(30), Source: SourcePoll, Backlog: &Backlog{Topic: "orders", Owner: &members[0].MemberRef, Lag: 300}},
		}
		for i := range int64(31) {
			all = append(all, Observation{At: at(float64(i)), Source: SourcePoll, Lag: &LagSample{Committed: i, Lag: 10 * i}})
		}
		return all
	}
	causes := []Cause{FallingBehind}
	return []progressCase{
		{"one member owns everything", behind(member("a-1", 0, 1), member("b-1"), member("c-1")), causes, Likely, "owns 2 of 2 partitions. 2 of 3 members own no partition. " + adviceUseIdleMembers},
		{"more members than partitions", behind(member("a-1", 0), member("b-1")), causes, Likely, "1 of 2 members owns no partition. " + adviceSplitPartition},
		{"no member is idle", behind(member("a-1", 0), member("b-1", 1)), causes, Likely, `"a-1" holds 100% of the lag, and owns 1 of 2 partitions. ` + adviceCatchUp},
	}
}

func TestLagSpreadPrecedesTheAdvice(t *testing.T) {
	for _, test := range lagSpreadCases() {
		d := Diagnose("g", test.seen, Limits{})
		first := d.Verdicts[0]
		if !slices.Equal(causesOf(d), test.causes) || first.Sure != test.confidence || !strings.HasSuffix(first.Says+" "+first.Do, test.text) {
			t.Errorf("%s: got %+v, want %v (%s), ending in %q", test.name, d.Verdicts, test.causes, test.confidence, test.text)
		}
	}
}

func TestLagSpreadCountsPartitionsWithoutAnOwner(t *testing.T) {
	a := member("a-1", 0)
	h := &history{observations: new(observations)}
	h.polls = []Observation{polled(30, "Stable", a)}
	h.backlogs = []Observation{
		{Backlog: &Backlog{Topic: "orders", Owner: &a.MemberRef, Lag: 3}},
		{Backlog: &Backlog{Topic: "orders", Partition: 1, Lag: 147}},
	}
	if got := lagSpreadOf(h, h.backlogs).clauses(); len(got) != 1 || !strings.Contains(got[0], "holds 2% of the lag") {
		t.Errorf("got %q, want a share of 2%%", got)
	}
}
