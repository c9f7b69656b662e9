package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// situations are healthy and unhealthy groups that resemble each other. Only those whose text has a
// reset command may advise one.
func situations() []progressCase {
	a, b := member("a-1", 0), member("b-1", 1)
	stable := func(more ...Observation) []Observation {
		return append([]Observation{logged(0, 1, a, b), polled(595, "Stable", a, b), polled(600, "Stable", a, b)}, more...)
	}
	stuck := waiting(func(*Backlog) {})
	other := waiting(func(o *Backlog) { o.Partition, o.Owner = 1, &b.MemberRef })
	unowned := waiting(func(b *Backlog) { b.Owner = nil })
	failed := func(id string, partition int32, offset int64, records int) Observation {
		return loggedEvent(590, MemberEvent{Member: id, Kind: "handler-failed", Topic: "orders", Partition: partition, Offset: offset, Records: records, Attempt: 9, Error: "it broke"})
	}
	attempt := func(id string, number int) Observation {
		o := failed(id, 0, 8, 1)
		o.Said.Attempt = number
		return o
	}
	reported := func(seconds float64, id, kind, reason string) Observation {
		return loggedEvent(seconds, MemberEvent{Member: id, Kind: kind, Topic: "orders", Reason: reason, Error: "the details"})
	}
	// lag has a sample per second, in which 100 offsets arrive.
	lag := func(seconds int, committed func(second int64) int64) []Observation {
		all := stable()
		for s := range int64(seconds + 1) {
			all = append(all, Observation{At: at(float64(600 - int64(seconds) + s)), Source: SourcePoll, Lag: &LagSample{committed(s), 1000 + 100*s - committed(s)}})
		}
		return all
	}
	load := func(member, partition float64) Observation {
		return Observation{At: at(600), Source: SourcePoll, Load: &Load{Member: a.MemberRef, Utilization: member, Lag: 900, Topic: "orders", PartitionUtilization: partition}}
	}
	warming := func(since float64, w watch.WarmUp, more ...Observation) []Observation {
		next := member("c-1")
		w.Partitions, w.Timeout = a.Assigned, watch.Millis(5*time.Minute)
		next.WarmUps = []watch.WarmUp{w}
		return append([]Observation{logged(0, 1, a), logged(since, 2, a, next), polled(since-1, "Stable", a), polled(600, "Stable", a, next)}, more...)
	}
	// standing has a backlog of 100 seconds, whose partition keeps committing.
	standing := func(seconds int, committed func(second int64) int64) []Observation {
		return append(lag(seconds, func(s int64) int64 { return committed(s) - 9000 }), waiting(func(b *Backlog) { b.Waited, b.Stalled = time.Second, false }))
	}
	failedAt := func(seconds float64, offset int64, text string) Observation {
		return loggedEvent(seconds, MemberEvent{Member: "a-1", Kind: "handler-failed", Topic: "orders", Offset: offset, Records: 1, Attempt: 3, Error: text})
	}
	// skipped has a reset past offset 6, ten seconds ago. during are the members at that time.
	skipped := func(during []watch.Member, more ...Observation) []Observation {
		return append(stable(failedAt(580, 6, "port 1 refused"), logged(590, 2, during...), logged(591, 3, a, b), waiting(func(b *Backlog) { b.Waited, b.Stalled = 10*time.Second, false })), more...)
	}
	tool := member("groupctl-1")
	tool.Resetting = true
	live := []watch.Member{member("a-1"), member("b-1"), tool}
	stalled := []Cause{Stalled}
	return []progressCase{
		{"one record fails", stable(stuck, failed("a-1", 0, 8, 1)), stalled, Likely, "groupctl group reset g --topic orders:0 --to 9 --live (a dry run)"},
		{"one record blocks the partition", stable(stuck, failed("a-1", 0, 8, 1), reported(595, "a-1", "blocked", "handler-failing")), stalled, Likely, "group reset g --topic orders:0 --to 9 "},
		{"a record keeps failing", stable(stuck, failedAt(60, 8, "it broke"), failedAt(590, 8, "it broke")), stalled, Likely, "first at " + at(60).UTC().Format(time.TimeOnly) + `Z: "it broke".Fix the problem that the member reports. Only if the record itself is at fault, and you can afford to lose it, preview skipping it: groupctl group reset`},
		{"a batch is narrowed to one record", stable(stuck, failed("a-1", 0, 7, 90), failed("a-1", 0, 8, 1)), stalled, Likely, "group reset g --topic orders:0 --to 9 "},
		{"a distant record failed alike", stable(stuck, failedAt(10, 3, "it broke"), failed("a-1", 0, 8, 1)), stalled, Likely, "group reset g --topic orders:0 --to 9 "},
		{"two keys fail alike", stable(stuck, failedAt(580, 20, "it broke"), failed("a-1", 0, 8, 1)), stalled, Likely, "Skipping records does not help"},
		{"a skip helped", skipped(live), []Cause{LiveReset}, Certain, "Nothing, if the reset was intended"},
		{"a rewind precedes an old failure", skipped(live, failedAt(500, 20, "it broke")), []Cause{LiveReset}, Certain, "Nothing, if the reset was intended"},
		{"the next record fails alike", skipped(live, failedAt(599, 8, "port 2 refused")), []Cause{Stalled, LiveReset}, Likely, "group reset g --undo FILE --live (a dry run)"},
		{"it fails alike after a restart", skipped(nil, failedAt(599, 8, "port 2 refused")), stalled, Likely, "group reset g --undo FILE --live (a dry run)"},
		{"it still fails alike", stable(stuck, failedAt(50, 6, "it broke"), failed("a-1", 0, 8, 1)), stalled, Likely, "group reset g --undo FILE --live (a dry run)"},
		{"the next record fails differently", skipped(live, failedAt(599, 8, "it broke")), []Cause{Stalled, LiveReset}, Likely, `"it broke".Fix the problem`},
		{"a partition is paused", stable(stuck, assigned(0, "a-1", 1)), stalled, Likely, "1 partition is stalled: records have waited for 9m in orders-0.The owner's log shows no lasting failure"},
		{"a record failed once", stable(waiting(func(b *Backlog) { b.Unconfirmed = true }), attempt("a-1", 1)), stalled, Possible, "Check the owner's log"},
		{"an earlier owner failed once", stable(stuck, attempt("z-1", 1)), stalled, Likely, "group reset g --topic orders:0 --to 9 "},
		{"the attempt did not count", stable(stuck, attempt("z-1", 0)), stalled, Likely, "Fix the problem"},
		{"a batch fails", stable(stuck, failed("a-1", 0, 8, 90)), stalled, Likely, `a batch of 90 records from offset 8 of orders-0: "it broke"`},
		{"a later record fails", stable(stuck, failed("a-1", 0, 20, 1)), stalled, Likely, "the record at offset 20"},
		{"an earlier record failed", stable(stuck, failed("a-1", 0, 3, 1)), stalled, Likely, "Check the owner's log"},
		{"the failure is over", stable(stuck, failed("a-1", 0, 8, 1), reported(595, "a-1", "recovered", "")), stalled, Likely, "Check the owner's log"},
		{"a dead-letter write fails", stable(stuck, reported(100, "a-1", "blocked", "write"), failed("a-1", 0, 8, 1)), stalled, Likely, "blocked (write)"},
		{"the open function fails", stable(stuck, reported(100, "a-1", "blocked", "start"), failed("a-1", 0, 0, 0)), stalled, Likely, `blocked (start): "the details"`},
		{"an earlier owner was blocked", stable(stuck, reported(100, "z-1", "blocked", "start")), stalled, Likely, "Check the owner's log"},
		{"every handler fails", stable(stuck, other, failed("a-1", 0, 8, 1), failed("b-1", 1, 8, 1)), stalled, Likely, "Skipping records does not help"},
		{"the database is down", slices.Concat(stable(stuck, other, failed("a-1", 0, 8, 1)), commits(0, 60, 5, 0, 1)), stalled, Likely, "All 2 partitions stopped together"},
		{"two partitions stopped apart", slices.Concat(stable(stuck, other), commits(0, 10, 5, 0), commits(0, 60, 5, 1)), stalled, Likely, "1 other partition.Check the owner's log"},
		{"a member commits rarely", slices.Concat(stable(waiting(func(b *Backlog) { b.Waited = 70 * time.Second })), commits(170, 530, 90, 0)), stalled, Possible, "usually commits there only every 1m30s"},
		{"the clocks disagree", stable(waiting(func(b *Backlog) { b.Waited, b.Stalled, b.Undated = 0, false, true })), stalled, Possible, "an unknown time"},

		{"a rebalance is stuck", []Observation{logged(0, 1, a, b), polled(593, "PreparingRebalance", a, b), polled(600, "PreparingRebalance", a, b), unowned}, []Cause{StuckRebalance, SlowToRejoin}, Likely, "A rebalance is in progress"},
		{"one poll finds a rebalance", []Observation{logged(0, 1, a, b), polled(600, "PreparingRebalance", a, b), unowned}, []Cause{StuckRebalance}, Possible, "A rebalance is in progress"},
		{"a rebalance follows a stall", stable(polled(601, "PreparingRebalance", a, b), unowned), stalled, Likely, "Check the owner's log"},

		{"a member is busy", stable(load(0.9, 0.5)), []Cause{Fine}, Certain, "Nothing."},
		{"a member is overloaded", stable(load(1.5, 0.5)), []Cause{Overloaded}, Likely, "Add members"},
		{"a partition is too hot", stable(load(2.01, 2.01)), []Cause{Overloaded}, Likely, "orders-0 alone needs 201% of the handler time that one partition can get.Adding members does not help"},
		{"an overload is over", append(standing(5, func(s int64) int64 { return 150 * s }), load(1.6, 1.6)), []Cause{Fine}, Possible, "Its lag is shrinking"},
		{"one commit hides an overload", append(standing(5, func(s int64) int64 { return 900 * (s / 3) }), load(1.6, 1.6)), []Cause{Overloaded}, Possible, "orders-0 alone needs 160%"},
		{"a backlog stands", standing(5, func(s int64) int64 { return 100 * s }), []Cause{Fine}, Possible, "not seen to shrink.Observe the group for longer (--for 1m)"},
		{"a backlog stands for a minute", standing(60, func(s int64) int64 { return 100 * s }), []Cause{Fine}, Possible, "not seen to shrink.Find the lagging partitions"},
		{"one commit lowers a backlog", standing(5, func(s int64) int64 { return 900 * (s / 3) }), []Cause{Fine}, Possible, "not seen to shrink"},
		{"a backlog shrinks", standing(5, func(s int64) int64 { return 150 * s }), []Cause{Fine}, Certain, "Nothing."},
		{"the lag is steady", lag(30, func(s int64) int64 { return 100 * s }), []Cause{Fine}, Certain, "Nothing."},
		{"the lag shrinks", lag(30, func(s int64) int64 { return 120 * s }), []Cause{Fine}, Certain, "Nothing."},
		{"the lag rises between commits", lag(30, func(s int64) int64 { return 100 * (s - s%8) }), []Cause{Fine}, Certain, "Nothing."},
		{"no commit is due yet", lag(5, func(int64) int64 { return 0 }), []Cause{Fine}, Possible, "But its lag grew from 1000 to 1500"},
		{"a backlog grows past one commit", lag(5, func(s int64) int64 { return 250 * (s / 3) }), []Cause{Fine}, Possible, "But its lag grew from 1000 to 1250"},
		{"one commit catches up", lag(5, func(s int64) int64 { return 1100 * min(s, 1) }), []Cause{Fine}, Certain, "Nothing."},
		{"the lag grows", lag(30, func(s int64) int64 { return 50 * (s - s%5) }), []Cause{FallingBehind}, Likely, "from 1000 to 2500 in 30s"},
		{"the lag grows briefly", lag(5, func(s int64) int64 { return 50 * s }), []Cause{FallingBehind}, Possible, "--for 1m"},

		{"a warm-up runs", warming(500, watch.WarmUp{}), []Cause{Fine}, Certain, "1 member joined"},
		{"a warm-up is ready", warming(100, watch.WarmUp{Ready: true}), []Cause{Fine}, Certain, "1 member joined"},
		{"a warm-up is overdue", warming(100, watch.WarmUp{}), []Cause{StuckWarmUp}, Likely, `"c-1" cannot finish the warm-up of orders-0`},
		{"a warm-up fails, by the log", warming(500, watch.WarmUp{}, failed("c-1", 0, 0, 0)), []Cause{StuckWarmUp}, Likely, "pause the deployment"},
		{"a warm-up fails, by the metadata", warming(500, watch.WarmUp{Failing: true}), []Cause{StuckWarmUp}, Likely, "pause the deployment"},
	}
}

func TestTheFirstAndARecentFailureOfARecordAreKept(t *testing.T) {
	var lines strings.Builder
	fail := func(second, partition, offset, attempt int) {
		lines.WriteString(line(float64(second), fmt.Sprintf(`"msg":"group member handler-failed","member":"a-1","topic":"orders","records":1,"partition":%d,"offset":%d,"attempt":%d`, partition, offset, attempt)))
	}
	for i := range 12 {
		fail(i, 2, 7, i%5+1)
	}
	fail(12, 2, 8, 1)
	for i := range 100 {
		fail(20+i, 3, i, 1)
	}
	parsed, err := ReadMemberEvents(strings.NewReader(lines.String()), "g", start)
	var got []int
	for _, o := range parsed.Said {
		got = append(got, int(o.At.Sub(start).Seconds()))
	}
	slices.Sort(got)
	want := []int{0, 9, 12}
	for i := range maxFailed {
		want = append(want, 120-maxFailed+i)
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and failures at the seconds %v, want %v", err, got, want)
	}
}
