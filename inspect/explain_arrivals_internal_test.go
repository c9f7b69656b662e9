package inspect

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/offsetslog"
)

func TestTimestampsAreNotJudgedByADeletedTopicsCommits(t *testing.T) {
	minute := func(n int) time.Time { return time.Unix(1e9+60*int64(n), 0) }
	offset := func(n int64) *int64 { return &n }
	for name, test := range map[string]struct {
		commits []*int64 // one per minute; nil is a tombstone
		want    bool
	}{
		"the offset was deleted":      {[]*int64{offset(50), nil, offset(60)}, true},
		"the offset moved back":       {[]*int64{offset(50), offset(55), offset(5)}, true},
		"commits overtook each other": {[]*int64{offset(50), offset(49), offset(60)}, false},
		"the topic is the same":       {[]*int64{offset(50), offset(55), offset(60)}, false},
	} {
		p := rpc.PartitionID{Topic: "orders"}
		// According to the timestamps, the log was empty at minute 1.
		f := groupFacts{commits: newCommitHistory(), lookups: map[rpc.PartitionID][]timeLookup{p: {{at: minute(1)}}}}
		for i, committed := range test.commits {
			f.commits.addLogged([]LogEntry{{Timestamp: minute(i), Commit: &offsetslog.Commit{Topic: p.Topic, Offset: committed}}})
		}
		if _, got := f.earlierEnds(p, []explain.TimedOffset{{At: minute(3), Offset: 100}}); got != test.want {
			t.Errorf("%s: got plausible timestamps: %t, want %t", name, got, test.want)
		}
	}
}

func TestRateLookupsSkipALeaderThatStoppedResponding(t *testing.T) {
	second := func(n int64) time.Time { return time.Unix(1e9+n, 0) }
	p := rpc.PartitionID{Topic: "orders"}
	idle := map[rpc.PartitionID]sampledOffsets{p: {committed: 20, end: 20}}
	f := groupFacts{commits: newCommitHistory(), samples: lagSamples{{at: second(60), offsets: idle}, {at: second(61), offsets: idle}}}
	f.commits.all[p] = []explain.TimedOffset{{At: second(20), Offset: 10}, {At: second(50), Offset: 20}}
	for name, test := range map[string]struct {
		end  *int64
		want int
	}{
		"the last read succeeded": {new(int64(20)), 3},
		"the last read failed":    {nil, 0},
	} {
		group := &Group{Lag: &GroupLag{Partitions: []PartitionLag{{Topic: p.Topic, End: test.end}}}}
		if got := len(f.lookupTimes(group)[p]); got != test.want {
			t.Errorf("%s: got %d lookups, want %d", name, got, test.want)
		}
	}
}
