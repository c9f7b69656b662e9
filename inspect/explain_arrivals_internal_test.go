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
