package inspect

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/offsetslog"
)

func TestExplainSaysWhatItDidNotRead(t *testing.T) {
	for _, test := range []struct {
		name    string
		change  func(*groupFacts, *PartitionLag)
		figures string
		remedy  string // empty if there is no doubt
	}{
		{"no lag", func(*groupFacts, *PartitionLag) {}, "lag 0, age 0s", ""},
		{"time ran out before the lag", func(f *groupFacts, _ *PartitionLag) { f.described.Data = nil }, "<nil>", "--timeout"},
		{"one log end is missing", func(f *groupFacts, row *PartitionLag) {
			row.Lag, row.End = nil, nil
			f.described.Errors = []Problem{{Code: CodeUnreachable}}
		}, "<nil>", "--timeout"},
		{"one offset is unread", func(_ *groupFacts, row *PartitionLag) {
			*row.Committed, *row.Lag = 8, 1
			row.Age = nil
		}, "lag 1, age unknown", "grant READ on the topic if"},
		{"the timestamps are slightly ahead", func(f *groupFacts, row *PartitionLag) {
			*row.Committed, *row.Lag = 4, 5
			row.written = f.period.To.Add(time.Second)
		}, "lag 5", "(--for 2m), or grant DESCRIBE and READ"},
		{"the log was skipped", func(f *groupFacts, row *PartitionLag) {
			f.how.NoLog, f.logProblems = true, nil
			*row.Committed, *row.Lag = 4, 5
			row.written = f.period.To.Add(time.Second)
		}, "lag 5", "observe it for longer"},
	} {
		f := factsOf("classic", ownerOf("a", "orders", 0, 1))
		f.logProblems = []Problem{{Code: CodeNotAuthorized}}
		f.commits.from = f.began
		f.samples.add(f.groupWithLag())
		f.samples[0].at = f.began
		test.change(f, &f.groupWithLag().Lag.Partitions[0])
		d := f.diagnose()
		if !strings.Contains(fmt.Sprint(d.Progress), test.figures) || !strings.Contains(fmt.Sprint(d.Unknown), test.remedy) {
			t.Errorf("%s: got %v and %q, want %q and %q", test.name, d.Progress, d.Unknown, test.figures, test.remedy)
		}
		v := d.Verdicts[0]
		reassures := v.Do == "Nothing." || strings.Contains(fmt.Sprint(v), "keeps up")
		want := explain.Unexplained
		if test.remedy == "" {
			want = explain.Fine
		}
		if v.Cause != want || reassures != (want == explain.Fine) {
			t.Errorf("%s: got %+v, want %s, and reassurance only if that is fine", test.name, v, want)
		}
	}
}

func TestExplainTakesNoRepeatedCommitForProgress(t *testing.T) {
	now := time.Unix(1e9, 0)
	for history, want := range map[time.Duration]time.Duration{
		5 * time.Second:  21 * time.Minute, // a single commit is visible
		20 * time.Second: 21 * time.Minute, // the record's age
		time.Hour:        20 * time.Second, // the commits began within the history
	} {
		commits := newCommitHistory()
		commits.from = now.Add(-history)
		for ago := min(history, 20*time.Second); ago > 0; ago -= 5 * time.Second {
			commits.addLogged([]LogEntry{{Timestamp: now.Add(-ago), Commit: &offsetslog.Commit{Offset: new(int64(7))}}})
		}
		timer := backlogTimer{now: now, commits: commits, stallAfter: time.Minute}
		since, _ := timer.waitingSince(PartitionLag{Committed: new(int64(7)), Lag: new(int64(90)), written: now.Add(-21 * time.Minute)})
		if got := now.Sub(since); got != want {
			t.Errorf("with a history of %v: got a wait of %v, want %v", history, got, want)
		}
	}
}

// With auto.offset.reset=earliest, all of the partition's records wait, although none arrives.
func TestExplainShowsNoExactLagForUncommittedRecords(t *testing.T) {
	row := PartitionLag{Topic: "orders", Uncommitted: true, Member: new("a"), Start: new(int64), End: new(int64(68_000))}
	for _, test := range []struct {
		name          string
		change        func(*groupFacts)
		figures, step string
	}{
		{"no record arrives", func(*groupFacts) {}, "lag at least 0", "auto.offset.reset"},
		{"no lag is measured", func(f *groupFacts) { f.groupWithLag().Lag.Partitions = []PartitionLag{row} }, "<nil>", "auto.offset.reset"},
		{"the lookup failed", func(f *groupFacts) { f.arrivals = nil }, "<nil>", "(--timeout 1m)"},
		{"records with old timestamps arrive", func(f *groupFacts) {
			f.samples[0].offsets[row.id()] = sampledOffsets{committed: -1, end: *row.End - 5}
		}, "<nil>", "(--for 2m)"},
	} {
		f := factsOf("classic", ownerOf("a", "orders", 0, 1))
		f.groupWithLag().Lag.Partitions[0] = row
		f.loggedFrom = f.began.Add(-time.Hour)
		f.arrivals = map[rpc.PartitionID]timedOffset{row.id(): {offset: -1}}
		for i, at := range []time.Time{f.began, f.period.To} {
			f.samples.add(f.groupWithLag())
			f.samples[i].at = at
		}
		f.mergePollsWithLog()
		test.change(f)
		d := f.diagnose()
		if step := d.Verdicts[0].Do; !strings.Contains(fmt.Sprint(d.Progress), test.figures) || !strings.Contains(step, test.step) {
			t.Errorf("%s: got %v and %q, want %q and %q", test.name, d.Progress, step, test.figures, test.step)
		}
	}
}

// factsWithoutCommits returns a group that has not committed in the first n of its two partitions, each of which
// receives five records.
func factsWithoutCommits(n int32) *groupFacts {
	f := factsOf("classic", ownerOf("a", "orders", 0, 1))
	f.loggedFrom = f.began.Add(-time.Hour)
	for i, at := range []time.Time{f.began, f.period.To} {
		for p := range n {
			row := PartitionLag{Topic: "orders", Partition: p, Uncommitted: true, Member: new("a"), Start: new(int64), End: new(int64(100 + 5*i))}
			f.groupWithLag().Lag.Partitions[p] = row
		}
		f.samples.add(f.groupWithLag())
		f.samples[i].at = at
	}
	f.mergePollsWithLog()
	return f
}

func TestExplainKeepsRateAndAgeBesideABusyUncommittedPartition(t *testing.T) {
	f := factsWithoutCommits(1)
	f.arrivals = map[rpc.PartitionID]timedOffset{{Topic: "orders"}: {offset: 100, at: f.began}}
	const want = "arriving 0/s, handled 0/s, lag at least 0, age at least 0s"
	if got := fmt.Sprint(f.diagnose().Verdicts[0].Evidence); !strings.Contains(got, want) {
		t.Errorf("got %s, want the figures of orders-1: %s", got, want)
	}
}

func TestExplainGivesEachUncommittedPartitionItsOwnReason(t *testing.T) {
	f := factsWithoutCommits(2)
	f.arrivals = map[rpc.PartitionID]timedOffset{{Topic: "orders"}: {offset: -1}}
	got := fmt.Sprint(f.diagnose().Unknown)
	for _, want := range []string{
		`consume "orders-0": the group has no committed offset there, and the new records have old timestamps`,
		`consume "orders-1": the group has no committed offset there, and the lookup of new records failed`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}

func TestExplainSuggestsNoFlagThatWasGiven(t *testing.T) {
	suggestedFlag := regexp.MustCompile(`\(--(for|timeout) \w+\)`)
	for _, test := range []struct {
		polling, timeout time.Duration
		want             []string
	}{
		{5 * time.Second, 8 * time.Second, []string{"(--for 2m)", "(--timeout 1m)"}},
		{2 * time.Minute, time.Minute - time.Millisecond, []string{"(--for 4m)", "(--timeout 2m)"}},
		{10 * time.Minute, 0, []string{"(--for 20m)", "(--timeout 1m)"}},
	} {
		f := factsOf("classic", ownerOf("a", "orders", 0, 1))
		f.how.For, f.timeout = test.polling, test.timeout
		f.period.To = f.began.Add(test.polling - time.Second/2)
		f.recorder.Seen = f.recorder.Seen[:1] // the other polls failed
		f.described.Data = nil
		d := f.diagnose()
		if got := suggestedFlag.FindAllString(fmt.Sprint(d.Verdicts, d.Unknown), -1); !slices.Equal(got, test.want) {
			t.Errorf("after --for %v --timeout %v: got %q, want %q", test.polling, test.timeout, got, test.want)
		}
	}
}
