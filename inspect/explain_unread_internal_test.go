package inspect

import (
	"fmt"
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
		if want := test.remedy == ""; v.Cause != explain.Fine || reassures != want {
			t.Errorf("%s: got %+v, want fine, and reassurance: %t", test.name, v, want)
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
func TestExplainShowsNoZeroForUncommittedRecords(t *testing.T) {
	f := factsOf("classic", ownerOf("a", "orders", 0, 1))
	row := PartitionLag{Topic: "orders", Uncommitted: true, Member: new("a"), Start: new(int64), End: new(int64(68_000))}
	f.groupWithLag().Lag.Partitions[0] = row
	f.loggedFrom = f.began.Add(-time.Hour)
	f.arrivals = map[rpc.PartitionID]timedOffset{row.id(): {offset: -1}}
	f.samples.add(f.groupWithLag())
	f.samples[0].at = f.began
	f.mergePollsWithLog()
	if got := f.diagnose().Progress; got != nil {
		t.Errorf("got %q, want no figures", got)
	}
}
