package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

type progressCase struct {
	name       string
	seen       []Observation
	causes     []Cause
	confidence Sureness
	text       string // in the first verdict or its advice
}

// waiting returns a stall of orders-0 at offset 7, observed at 600s, after applying change.
func waiting(change func(*Backlog)) Observation {
	b := &Backlog{Topic: "orders", Owner: new(member("a-1").MemberRef), Committed: new(int64(7)), Record: new(int64(8)), Lag: 30, Waited: 9 * time.Minute, Stalled: true}
	change(b)
	return Observation{At: at(600), Source: SourcePoll, Backlog: b}
}

func progressCases() []progressCase {
	a, b := member("a-1", 0), member("b-1", 1)
	stable := func(o Observation) []Observation {
		return []Observation{logged(0, 1, a, b), polled(595, "Stable", a, b), polled(600, "Stable", a, b), o}
	}
	unowned := func(b *Backlog) { b.Owner, b.Stalled = nil, false }
	var loop, resets []Observation
	resets = append(resets, logged(0, 1, a, b))
	for i := range 5 {
		when, n := float64(100*i), int32(2*i)
		loop = append(loop, logged(when, n+1, member(fmt.Sprintf("a-%d", i), 0)), logged(when+40, n+2))
		tool := member(fmt.Sprintf("groupctl-%d", i))
		tool.Resetting = true
		resets = append(resets, logged(when+10, n+2, member("a-1"), member("b-1"), tool), logged(when+12, n+3, a, b))
	}
	empty := []Observation{polled(595, "Empty"), polled(600, "Empty")}
	return append(situations(), []progressCase{
		{"a handler hangs", stable(waiting(func(*Backlog) {})), []Cause{Stalled}, Likely, "Check the owner's log"},
		{"the backlog is recent", stable(waiting(func(b *Backlog) { b.Waited, b.Stalled = 20*time.Second, false })), []Cause{Fine}, Certain, "did not rebalance"},
		{"the earlier commits are unknown", stable(waiting(func(b *Backlog) { b.Unconfirmed = true })), []Cause{Stalled}, Possible, "up to 9m"},
		{"a member never commits", stable(waiting(func(b *Backlog) { b.Committed = nil })), []Cause{Stalled}, Likely, "never committed"},
		{"a transaction is open", stable(waiting(func(b *Backlog) {
			b.Transaction = &watch.Transaction{Offset: 8, ID: new("payments-1"), AbortsIn: new(watch.Millis(time.Minute))}
		})), []Cause{OpenTransaction}, Likely, `transactional.id is "payments-1"`},
		{"a transaction has no name", stable(waiting(func(b *Backlog) { b.Transaction = &watch.Transaction{Offset: 8} })), []Cause{OpenTransaction}, Likely, "hanging"},
		{"the only member crash-loops", slices.Concat(loop, empty, []Observation{waiting(func(b *Backlog) { b.Owner = nil })}), []Cause{Stalled, LeavesRepeatedly}, Likely, "went away 4 times"},
		{"each member exits at once", slices.Concat(loop, empty, []Observation{waiting(unowned)}), []Cause{Stalled, LeavesRepeatedly}, Likely, "roll it back"},
		{"nobody consumes", append(slices.Clone(empty), waiting(unowned)), []Cause{Empty}, Certain, "Records have waited for 9m in orders-0"},
		{"two resets of an empty group", slices.Concat(empty, commits(570, 590, 10, 0)), []Cause{Empty}, Certain, "no members"},
		{"a consumer assigns itself", slices.Concat(empty, commits(0, 590, 30, 0)), []Cause{Fine}, Likely, "assign partitions themselves"},
		{"it commits every five minutes", slices.Concat(empty, commits(-500, 400, 300, 0), []Observation{waiting(func(b *Backlog) { unowned(b); b.Waited = 200 * time.Second })}), []Cause{Fine}, Likely, "assign partitions themselves"},
		{"it is stuck in one partition", slices.Concat(empty, commits(0, 590, 30, 1), []Observation{waiting(unowned)}), []Cause{Stalled}, Possible, "1 partition is stalled"},
		{"it has stopped", slices.Concat(empty, commits(0, 200, 30, 0)), []Cause{Empty}, Certain, "no members"},
		{"five live resets", resets, []Cause{LiveReset}, Certain, "paused 5 times"},
	}...)
}

func TestVerdictsOnProgress(t *testing.T) {
	for _, test := range progressCases() {
		d := Diagnose("g", test.seen, Limits{})
		if v := d.Verdicts[0]; !slices.Equal(causesOf(d), test.causes) || v.Sure != test.confidence || !strings.Contains(v.Says+v.Do, test.text) {
			t.Errorf("%s: got %+v, want %v, the first %s and with %q", test.name, d.Verdicts, test.causes, test.confidence, test.text)
		}
		for i, v := range d.Verdicts {
			want := 0
			if i == 0 {
				want = strings.Count(test.text, "group reset")
			}
			if strings.Count(v.Do, "group reset g") != want || strings.Contains(v.Do, "--execute") {
				t.Errorf("%s: got the advice %q, want no --execute, and %d reset commands", test.name, v.Do, want)
			}
		}
	}
}

func TestALaterShutdownChangesNoVerdict(t *testing.T) {
	// Three members with the same name are restarted twice.
	twice, ids := []Observation{logged(0, 1, shared(0, 1, 2)...)}, []int{0, 1, 2}
	for i := range 6 {
		twice = append(twice, logged(float64(20*i+10), int32(2*i+2), shared(ids[1:]...)...))
		ids = append(ids[1:], i+3)
		twice = append(twice, logged(float64(20*i+12), int32(2*i+3), shared(ids...)...))
	}
	faults := func(seen []Observation) []Cause {
		return slices.DeleteFunc(causesOf(Diagnose("g", seen, Limits{})), func(c Cause) bool { return c == Fine || c == Empty })
	}
	if got := faults(twice); !slices.Equal(got, []Cause{RollingRestart}) {
		t.Errorf("two deployments: got %v, want a rolling restart", got)
	}
	for _, test := range append(historyCases(), historyCase{name: "two deployments", seen: twice}) {
		last := test.seen[len(test.seen)-1]
		if slices.ContainsFunc(test.seen, func(o Observation) bool { return o.Record == nil }) ||
			slices.ContainsFunc(last.Record.Members, func(m watch.Member) bool { return m.Instance != nil || m.Classic != nil }) {
			continue // their departure would be evidence of its own
		}
		seen, record := slices.Clone(test.seen), *last.Record
		for when := last.At.Add(90 * time.Second); len(record.Members) > 0; when = when.Add(time.Second) {
			record.Generation, record.Members, record.Written = record.Generation+1, record.Members[1:], when
			seen = append(seen, Observation{At: when, Source: SourceLog, Record: new(record)})
		}
		if got, want := faults(seen), faults(test.seen); !slices.Equal(got, want) {
			t.Errorf("%s: got %v after the shutdown, want %v as before", test.name, got, want)
		}
	}
}

func TestSelfAssignedConsumersDoNotOutrankACertainFault(t *testing.T) {
	a, b := member("a-1", 0), member("b-1", 1)
	seen := []Observation{
		polled(0, "Stable", a, b), polled(9, "Stable", a, b), polled(10, "Stable", b),
		loggedEvent(11, MemberEvent{Member: "a-1", Kind: "lost", Error: "UNKNOWN_MEMBER_ID"}),
		polled(300, "Stable", b), polled(301, "Empty"), polled(600, "Empty"),
	}
	got := causesOf(Diagnose("g", append(seen, commits(400, 600, 10, 0)...), Limits{}))
	if slices.Index(got, Fine) < 1 {
		t.Errorf("got the verdicts %v, want the fault and then %s", got, Fine)
	}
}
