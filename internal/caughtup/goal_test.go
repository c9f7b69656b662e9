package caughtup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

var (
	first   = kgox.TP("t", 0)
	topicID = [16]byte{1}
)

func subscriber(owned map[kgox.TopicPartition]Owned) Member {
	return Member{Topics: []string{"t", "retries"}, Owned: owned}
}

func newTestGoal() *Goal {
	return NewGoal(&Config{
		IsAuxiliary: func(topic string) bool { return topic == "retries" },
		Obstacle:    func(kgox.TopicPartition) error { return nil },
	}, subscriber(nil))
}

// A change alters the snapshot of one partition, which has the offsets up to 10, is in epoch 3, and has no commit.
type change func(*Snapshot, *LogState)

func snapshotWith(changes ...change) Snapshot {
	s := Snapshot{Cluster: "c", Topics: map[string]TopicState{"t": {ID: topicID, Partitions: 1}}}
	log := LogState{HighWatermark: 10, Epoch: 3, Bounds: &kgox.Log{End: 10}}
	for _, apply := range changes {
		apply(&s, &log)
	}
	s.Logs = map[kgox.TopicPartition]LogState{first: log}
	return s
}

func committed(offset int64, metadata memberbytes.OffsetMetadata) change {
	return func(s *Snapshot, _ *LogState) {
		s.Commits = map[kgox.TopicPartition]Commit{first: {EpochOffset: kgo.EpochOffset{Offset: offset}, Metadata: metadata}}
	}
}

func endsAt(offset int64) change {
	return func(_ *Snapshot, log *LogState) {
		log.HighWatermark = offset
		log.Bounds.End = offset
	}
}

func stableAt(offset int64) change {
	return func(_ *Snapshot, log *LogState) { log.Stable = &offset }
}

func inEpoch(epoch int32, epochEnd *kgo.EpochOffset) change {
	return func(_ *Snapshot, log *LogState) {
		log.Epoch = epoch
		log.EpochEnd = epochEnd
	}
}

func withTopic(state TopicState) change {
	return func(s *Snapshot, _ *LogState) { s.Topics["t"] = state }
}

func TestGoalJudgesSnapshots(t *testing.T) {
	done := committed(10, "")
	missing := withTopic(TopicState{Err: kerr.UnknownTopicOrPartition})
	recreated := withTopic(TopicState{ID: [16]byte{2}, Partitions: 1})
	regrown := inEpoch(4, &kgo.EpochOffset{Epoch: 3, Offset: 7})
	elected := inEpoch(4, &kgo.EpochOffset{Epoch: 3, Offset: 10})
	former := memberbytes.OffsetMetadata("m").WithTopicID(memberbytes.TopicOffset{Cluster: "c", TopicID: [16]byte{2}, Offset: 10})
	for name, c := range map[string]struct {
		snapshots [][]change
		want      string // "reached", or the start of "waits: " or "fails: " with a reason
	}{
		"committed":                  {[][]change{{done}}, "reached"},
		"one record short":           {[][]change{{committed(9, "")}}, "waits: t[0]: the group was at offset 9 of 10"},
		"no commit":                  {[][]change{{}}, "waits: t[0]: the group has no committed offset"},
		"later records":              {[][]change{{}, {done, endsAt(50)}}, "reached"},
		"expired":                    {[][]change{{func(_ *Snapshot, log *LogState) { log.Bounds.Start = 10 }}}, "reached"},
		"open transaction":           {[][]change{{committed(4, ""), stableAt(4)}}, "waits: t[0]: the group was at offset 4 of 10 when last checked, and must wait for the transaction that is open since offset 4"},
		"the next transaction":       {[][]change{{stableAt(4)}, {committed(6, ""), stableAt(6)}}, "waits: t[0]: the group was at offset 6 of 10 when last checked, and must wait for the transaction that is open since offset 6"},
		"a later transaction":        {[][]change{{stableAt(4)}, {done, endsAt(50), stableAt(10)}}, "reached"},
		"past the end":               {[][]change{{committed(11, "")}}, "waits: t[0]: the committed offset 11 is past"},
		"past the former end":        {[][]change{{committed(11, "")}, {committed(11, ""), endsAt(20)}}, "waits: t[0]: the committed offset 11 is past"},
		"past a former leader's end": {[][]change{{committed(20, "")}, {committed(20, ""), endsAt(20), elected}, {committed(20, ""), endsAt(20), elected}}, "reached"},
		"before its successor's end": {[][]change{{committed(20, "")}, {committed(20, ""), endsAt(30), elected}, {committed(20, ""), endsAt(30), elected}}, "waits: t[0]: the group was at offset 20 of 30"},
		"corrected":                  {[][]change{{committed(11, "")}, {committed(11, "m"), endsAt(20)}}, "reached"},
		"of a deleted topic":         {[][]change{{committed(10, former)}}, "waits: t[0]: the committed offset 10 belongs to a deleted topic"},
		"no coordinator":             {[][]change{{done}, {func(s *Snapshot, _ *LogState) { s.CommitsErr = kerr.NotCoordinator }}}, "waits: t[0]: cannot fetch"},
		"no leader":                  {[][]change{{}, {done, func(_ *Snapshot, log *LogState) { log.Err = kerr.LeaderNotAvailable }}}, "waits: t[0]: cannot list"},

		"not created yet":        {[][]change{{missing}, {missing}}, `waits: topic "t": UNKNOWN_TOPIC`},
		"created later":          {[][]change{{missing}, {done}}, "reached"},
		"one outdated broker":    {[][]change{{}, {missing}, {done}}, "reached"},
		"deleted":                {[][]change{{}, {missing}, {missing}}, `fails: topic "t" was deleted during`},
		"recreated, seen once":   {[][]change{{}, {recreated, done}}, `waits: topic "t"`},
		"recreated":              {[][]change{{}, {recreated, done}, {recreated, done}}, `fails: topic "t" was deleted and recreated`},
		"truncated":              {[][]change{{}, {endsAt(7)}, {endsAt(7)}}, "fails: t[0]: the log was truncated during the wait, from offset 10 to 7"},
		"truncated and regrown":  {[][]change{{}, {regrown, done}, {regrown, done}}, "fails: t[0]: the log was truncated"},
		"a clean election":       {[][]change{{}, {done, inEpoch(4, &kgo.EpochOffset{Epoch: 3, Offset: 10})}}, "reached"},
		"an unverified election": {[][]change{{}, {done, inEpoch(4, nil)}}, "waits: t[0]: its new leader"},
		"another goal's epoch":   {[][]change{{}, {done, inEpoch(4, &kgo.EpochOffset{Epoch: 2, Offset: 10})}}, "waits: t[0]: its new leader"},
		"a former leader":        {[][]change{{}, {endsAt(7), inEpoch(2, nil)}, {endsAt(7), inEpoch(2, nil)}}, "waits: t[0]: only a former leader"},
		"no epochs":              {[][]change{{}, {done, inEpoch(-1, nil)}}, "reached"},
	} {
		g, m := newTestGoal(), subscriber(nil)
		var err error
		for _, changes := range c.snapshots {
			if err == nil {
				err = g.Observe(snapshotWith(changes...), m)
			}
		}
		got := g.Explain(errors.New("waits"), m).Error()
		if err != nil {
			got = "fails: " + err.Error()
		} else if g.IsReached(m) {
			got = "reached"
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestGoalFollowsTheMembersOwnPartitions(t *testing.T) {
	stop := errors.New("stopped")
	for name, c := range map[string]struct {
		own                           Owned
		reached, needsSnapshot, fails bool
	}{
		"at the end":         {own: Owned{Position: 10, Committed: 10, HighWatermark: 50}, reached: true, needsSnapshot: true},
		"unknown position":   {own: Owned{Position: -1, Committed: 10, HighWatermark: -1}},
		"rewound":            {own: Owned{Position: 3, Committed: 10, HighWatermark: 10}},
		"yet to commit":      {own: Owned{Position: 10, Committed: 3, HighWatermark: 10}, needsSnapshot: true},
		"a shorter log":      {own: Owned{Position: 7, Committed: 7, HighWatermark: 7}, needsSnapshot: true},
		"perhaps deleted":    {own: Owned{Position: 3, Committed: 3, HighWatermark: 10, MayBeDeleted: true}, needsSnapshot: true},
		"stopped before":     {own: Owned{Position: 9, Committed: 9, HighWatermark: 10, Stopped: stop}, fails: true},
		"stopped at the end": {own: Owned{Position: 10, Committed: 9, HighWatermark: 50, Stopped: stop}, needsSnapshot: true},
	} {
		g, m := newTestGoal(), subscriber(map[kgox.TopicPartition]Owned{first: c.own})
		if err := g.Observe(snapshotWith(committed(10, "")), m); err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprint(g.IsReached(m), g.NeedsSnapshot(m), errors.Is(g.CheckStopped(m), stop))
		if want := fmt.Sprint(c.reached, c.needsSnapshot, c.fails); got != want {
			t.Errorf("%s: got %s for reached, needs a snapshot and fails, want %s", name, got, want)
		}
	}
}

func TestGoalQueriesOnlyThePartitionsThatMatter(t *testing.T) {
	second, third := kgox.TP("t", 1), kgox.TP("t", 2)
	s := snapshotWith(withTopic(TopicState{ID: topicID, Partitions: 3}))
	s.Logs[second] = LogState{Bounds: &kgox.Log{}}
	s.Logs[third] = LogState{Err: kerr.LeaderNotAvailable}
	g := newTestGoal()
	if err := g.Observe(s, subscriber(nil)); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		owned map[kgox.TopicPartition]Owned
		want  map[kgox.TopicPartition]int32
	}{
		"with work":    {map[kgox.TopicPartition]Owned{first: {HighWatermark: 10}}, map[kgox.TopicPartition]int32{third: -1}},
		"without work": {nil, map[kgox.TopicPartition]int32{first: 3, third: -1}},
	} {
		if got := g.Query(subscriber(c.owned)).Partitions; !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestGoalWaitsUntilTheMemberHasJoined(t *testing.T) {
	g, m := newTestGoal(), subscriber(nil)
	m.NotJoined = errors.New("not joined")
	if err := g.Observe(snapshotWith(committed(10, "")), m); err != nil || g.IsReached(m) {
		t.Errorf("got %v and reached: %t, want the goal to wait", err, g.IsReached(m))
	}
}

func TestGoalNamesAFewPartitions(t *testing.T) {
	g, m := newTestGoal(), subscriber(nil)
	s := snapshotWith(withTopic(TopicState{Partitions: 1000}))
	for number := range int32(1000) {
		s.Logs[kgox.TP("t", number)] = s.Logs[first]
	}
	if err := g.Observe(s, m); err != nil {
		t.Fatal(err)
	}
	if got := g.Explain(context.Canceled, m).Error(); !strings.HasSuffix(got, "; and 990 more") {
		t.Errorf("got %q, want ten partitions and the number of the others", got)
	}
}
