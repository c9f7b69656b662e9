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

func atSecond(n int64) time.Time { return time.Unix(1e9+n, 0) }

// sampledFacts has samples at the seconds 600, 601 and so on. In each partition, the group has committed one less
// than the given ends, and has advanced at the given seconds.
func sampledFacts(partitions int32, ends, advances []int64) (*groupFacts, *Group) {
	f, group := &groupFacts{commits: newCommitHistory()}, &Group{Lag: &GroupLag{}}
	for i := range ends {
		f.samples = append(f.samples, lagSample{at: atSecond(600 + int64(i)), offsets: map[rpc.PartitionID]sampledOffsets{}})
	}
	for n := range partitions {
		row := PartitionLag{Topic: "orders", Partition: n, Committed: new(int64), End: new(int64)}
		group.Lag.Partitions = append(group.Lag.Partitions, row)
		p := row.id()
		for i, end := range ends {
			f.samples[i].offsets[p] = sampledOffsets{committed: end - 1, end: end}
		}
		for i, second := range advances {
			f.commits.all[p] = append(f.commits.all[p], explain.TimedOffset{At: atSecond(second), Offset: int64(i)})
		}
	}
	return f, group
}

func TestRateLookupsAreOnlyForUnevenTraffic(t *testing.T) {
	for name, test := range map[string]struct {
		ends, advances []int64
		unsubscribed   bool
		want           int
	}{
		"a pause":                  {ends: []int64{9, 9}, advances: []int64{560, 590}, want: 3},
		"unsubscribed":             {ends: []int64{9, 9}, advances: []int64{560, 590}, unsubscribed: true},
		"steady traffic":           {ends: []int64{8, 9}, advances: []int64{560, 590}},
		"no samples":               {advances: []int64{560, 590}},
		"idle":                     {ends: []int64{9, 9}, advances: []int64{550, 560}},
		"no earlier commit":        {ends: []int64{9, 9}, advances: []int64{600}},
		"a commit that is too old": {ends: []int64{9, 9}, advances: []int64{300, 590}},
	} {
		f, group := sampledFacts(1, test.ends, test.advances)
		row := &group.Lag.Partitions[0]
		row.Unsubscribed = test.unsubscribed
		if got := len(f.lookupTimes(group)[row.id()]); got != test.want {
			t.Errorf("%s: got %d lookups, want %d", name, got, test.want)
		}
	}
}

func TestRateLookupsUseTheBudgetThatTrendsLeave(t *testing.T) {
	f, group := sampledFacts(lookupBudget/3+1, []int64{9, 9}, []int64{500, 560, 590})
	lagging := group.Lag.Partitions[0].id()
	f.arrivals = map[rpc.PartitionID]timedOffset{lagging: {}}
	all, total := f.lookupTimes(group), 0
	for _, times := range all {
		total += len(times)
	}
	if len(all[lagging]) != 5 || total != lookupBudget {
		t.Errorf("got %d lookups for the trend and %d in all, want 5 and %d", len(all[lagging]), total, lookupBudget)
	}
}

func TestOffsetHistoryBeginsWithARecreatedTopic(t *testing.T) {
	f, group := sampledFacts(1, []int64{90, 5, 7}, nil)
	p := group.Lag.Partitions[0].id()
	f.commits.deleted[p] = atSecond(550)
	f.lookups = map[rpc.PartitionID][]timeLookup{p: {{at: atSecond(560)}, {at: atSecond(540)}}}
	got := f.offsetHistories(group)[0].Offsets
	if len(got.Ends) != 2 || len(got.EarlierEnds) != 1 || got.CommittedAtFirstPoll == nil || *got.CommittedAtFirstPoll != 4 {
		t.Errorf("got %+v, want two sampled ends, one earlier end, and the commit 4 at the first poll", got)
	}
	if got := f.samples.committedAt(rpc.PartitionID{Topic: "other"}, atSecond(600)); got != nil {
		t.Errorf("got the commit %d for a partition without samples, want none", *got)
	}
}

func TestBacklogWaitsSinceACommitThatSamplesConfirm(t *testing.T) {
	for firstEnd, want := range map[int64]time.Time{5: atSecond(601), 9: atSecond(100)} {
		f, group := sampledFacts(1, []int64{firstEnd, 9}, []int64{601})
		row := group.Lag.Partitions[0]
		row.Lag, row.written = new(int64(9)), atSecond(100)
		f.commits.from = atSecond(601) // so the commit may repeat an earlier one
		f.commits.changed[row.id()] = timedOffset{at: atSecond(601)}
		timer := backlogTimer{now: atSecond(602), commits: f.commits, samples: f.samples, stallAfter: time.Minute}
		if got, _ := timer.waitingSince(row); !got.Equal(want) {
			t.Errorf("first sampled end %d: got %v, want %v", firstEnd, got, want)
		}
	}
}
