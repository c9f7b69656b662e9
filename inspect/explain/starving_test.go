package explain

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestUnownedPartitionsRankByTheirBacklog(t *testing.T) {
	// A deployment replaces three members in turn, and ends at 100s.
	deployed := []Observation{
		logged(0, 1, member("a-1", 0), member("b-1", 1), member("c-1", 2)),
		logged(50, 2, member("b-1", 0, 1), member("c-1", 2)),
		logged(60, 3, member("a-2", 0), member("b-1", 1), member("c-1", 2)),
		logged(70, 4, member("a-2", 0, 1), member("c-1", 2)),
		logged(80, 5, member("a-2", 0), member("b-2", 1), member("c-1", 2)),
		logged(90, 6, member("a-2", 0, 2), member("b-2", 1)),
	}
	a, b, c := member("a-2"), member("b-2", 1), member("c-2", 2)
	deployed = append(deployed, logged(100, 7, a, b, c))
	backlog := waiting(func(b *Backlog) {
		b.Owner, b.Stalled = nil, false
		b.Waited = 5 * time.Second
	})
	departed := func(seconds float64) []Observation {
		return []Observation{logged(200, 8, a, b, c, member("d-1", 0)), logged(seconds, 9, a, b, c), backlog}
	}
	resubscribed := member("c-2", 2)
	resubscribed.Topics = []string{"orders", "payments"}
	unowned := checked(CheckOwners, CheckFailed, 0)
	unowned.Check.Sure = Possible
	for name, test := range map[string]struct {
		more []Observation
		want Cause
	}{
		"no records wait":               {nil, RollingRestart},
		"records wait":                  {[]Observation{backlog}, UnownedPartitions},
		"the group has just rebalanced": {[]Observation{logged(590, 8, a, b, c, member("d-1")), backlog}, RollingRestart},
		"a more certain fault":          {[]Observation{logged(560, 8, a, b, resubscribed), backlog}, UnownedPartitions},
		"its owner left recently":       {departed(500), UnownedPartitions},
		"its owner left long ago":       {departed(290), UnownedPartitions},
	} {
		present := []Observation{polled(595, "Stable", a, b, c), polled(600, "Stable", a, b, c), unowned}
		d := Diagnose("g", slices.Concat(deployed, test.more, present), Limits{})
		first := d.Verdicts[0]
		if first.Cause != test.want {
			t.Errorf("%s: got %v, want %s first", name, causesOf(d), test.want)
		}
		if first.Cause == UnownedPartitions && (first.Sure != Likely || !strings.HasPrefix(first.Do, "Start a member")) {
			t.Errorf("%s: got %+v, want a likely fault with a remedy", name, first)
		}
	}
}

func TestFiguresIncludeBacklogsThatACheckExplains(t *testing.T) {
	a := member("a-1", 1)
	sampled := func(partition int32, lag int64) []Observation {
		ends := []TimedOffset{{at(595), 7 + lag}, {at(600), 7 + lag}}
		offsets := &OffsetHistory{Topic: "orders", Partition: partition, Committed: 7, Ends: ends}
		backlog := &Backlog{Topic: "orders", Partition: partition, Lag: lag, Age: new(time.Duration(lag) * time.Second)}
		return []Observation{{At: at(600), Source: SourcePoll, Offsets: offsets}, {At: at(600), Source: SourcePoll, Backlog: backlog}}
	}
	for _, kind := range []CheckKind{CheckOwners, CheckLeaders, CheckAssignment} {
		seen := slices.Concat(sampled(0, 500), sampled(1, 3))
		seen = append(seen, logged(0, 1, a), polled(600, "Stable", a), checked(kind, CheckFailed, 0))
		got := Diagnose("g", seen, Limits{}).Progress
		if got == nil || got.Lag != 503 || got.Age == nil || got.Age.Duration() != 500*time.Second {
			t.Errorf("after a failed %s check: got %v, want lag 503, age 8m20s", kind, got)
		}
	}
}
