package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// incidentCases are faults that resemble a healthy group or another fault, and their harmless twins.
func incidentCases() []progressCase {
	a, b := member("a-1", 0, 1), member("b-1", 2)
	stable := func(a watch.Member, more ...[]Observation) []Observation {
		return append(slices.Concat(more...), logged(0, 1, a, b), polled(595, "Stable", a, b), polled(600, "Stable", a, b))
	}
	recentBacklog := waiting(func(b *Backlog) { b.Waited, b.Stalled = time.Second, false })
	committing := func(offsets ...int64) []Observation {
		all := []Observation{recentBacklog}
		for i, offset := range offsets {
			all = append(all, Observation{At: at(float64(600 - 20*(len(offsets)-i))), Source: SourceLog, Commit: &Commit{"orders", 0, offset}})
		}
		return stable(a, all)
	}
	stopped := func(owner watch.Member) []Observation {
		var backlogs []Observation
		for p := range int32(2) {
			backlogs = append(backlogs, waiting(func(b *Backlog) { b.Partition, b.Owner = p, &owner.MemberRef }))
		}
		return stable(owner, backlogs, commits(0, 60, 5, 0, 1), commits(0, 600, 5, 2))
	}
	twoOwners := []Observation{waiting(func(*Backlog) {}), waiting(func(o *Backlog) { o.Partition, o.Owner = 2, &b.MemberRef })}
	patient := static(a)
	patient.SessionTimeout = watch.Millis(10 * time.Minute)
	reconcilingSince := func(seconds float64) []Observation {
		return []Observation{
			logged(0, 2, ofKIP848(a)), logged(seconds, 3, ofKIP848(a), ofKIP848(b)),
			polledKIP848(595, "Reconciling", 3, atEpoch(a, 2, 0, 1), atEpoch(b, 3)), polledKIP848(600, "Reconciling", 3, atEpoch(a, 2, 0, 1), atEpoch(b, 3)),
		}
	}
	// 200 records arrive every 20 seconds.
	bursts := func(consumedPerSecond int64) []Observation {
		all := []Observation{recentBacklog}
		for s := range int64(60) {
			committed := s * consumedPerSecond
			all = append(all, Observation{At: at(float64(540 + s)), Source: SourcePoll, Lag: &LagSample{Committed: committed, Lag: 400 + (s+10)/20*200 - committed}})
		}
		return stable(a, all)
	}
	stalled, healthy := []Cause{Stalled}, []Cause{Fine}
	return []progressCase{
		{"a consumer keeps starting over", committing(40, 1, 39, 2, 40, 1, 20), stalled, Likely, "moved back over offsets 2 to 38, every 40s, 3 times"},
		{"it gets past the loop", committing(40, 1, 39, 2, 40, 1, 41), healthy, Certain, ""},
		{"commits are reordered after a reset", committing(900, 0, 11, 10, 21, 20, 31, 30), healthy, Certain, ""},
		{"one member stops", stopped(a), stalled, Likely, "while other members do. " + adviceCheckOwners},
		{"one member may be at a bad record", stopped(a), stalled, Likely, "One bad record"},
		{"two members stop", stable(a, twoOwners, commits(0, 60, 5, 0, 2)), stalled, Likely, adviceFindShared},
		{"a static member outlives its session timeout", stopped(static(a)), stalled, Likely, "while other members do. " + adviceCheckOwners},
		{"a static member exits", stopped(patient), stalled, Likely, `"inst-a" may have exited`},
		{"a revocation hangs before the polling", reconcilingSince(480), []Cause{SlowToRejoin}, Likely, `up to 2m for "a-1"`},
		{"a revocation has just begun", reconcilingSince(594), healthy, Possible, "still rebalancing"},
		{"the lag grows in bursts", bursts(7), []Cause{FallingBehind}, Possible, `"a-1" holds`},
		{"the group keeps up with bursts", bursts(10), healthy, Possible, `"a-1" holds`},
		{"the leader keeps rejoining", stable(a, []Observation{logged(20, 2, a, b), logged(40, 3, a, b), logged(60, 4, a, b)}), []Cause{Unexplained}, Possible, `every 20s, 3 times; the leader, "a-1"`},
	}
}

func TestIncidentsAreToldFromTheirTwins(t *testing.T) {
	for _, test := range incidentCases() {
		d := Replay("g", test.seen, Limits{}, Period{})
		first := d.Verdicts[0]
		if !slices.Equal(causesOf(d), test.causes) || first.Sure != test.confidence || !strings.Contains(fmt.Sprint(first), test.text) {
			t.Errorf("%s: got %+v, want %v, the first %s and with %q", test.name, d.Verdicts, test.causes, test.confidence, test.text)
		}
	}
}
