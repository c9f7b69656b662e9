package poll

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/inspect/watch"
)

// Since Kafka 4.3, targets can be written well after their epoch (KIP-1263).
func TestTargetsBelongToTheNewestEpoch(t *testing.T) {
	id, at := "a", time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	epochs := []int32{1, 2}
	assigned := []watch.TopicPartitions{{Topic: "orders", Partitions: []int32{0}}}
	for _, delay := range []time.Duration{0, 1500 * time.Millisecond} {
		all := Generations([]offsetslog.Entry{
			{Timestamp: at, Kind: offsetslog.KindMember, Member: &id, Details: &offsetslog.Member{ID: id}},
			{Timestamp: at, Kind: offsetslog.KindEpoch, Epoch: &epochs[0]},
			{Timestamp: at, Kind: offsetslog.KindEpoch, Epoch: &epochs[1]},
			{Timestamp: at.Add(delay), Kind: offsetslog.KindTarget, Member: &id, Assignment: &offsetslog.Assignment{Assigned: assigned}},
		}, map[string]watch.Member{})
		if len(all) != 2 {
			t.Fatalf("%d records, want 2", len(all))
		}
		if got := all[0].Record.Members[0].Assigned; got != nil {
			t.Errorf("delay %v: epoch 1 has assignment %v, want none", delay, got)
		}
		if got := all[1].Record.Members[0].Assigned; len(got) != 1 {
			t.Errorf("delay %v: epoch 2 has assignment %v, want one topic", delay, got)
		}
	}
}

// Kafka deletes the member, copies it under the new ID, and then updates the copy.
func TestStaticRestartRepeatsTheEpoch(t *testing.T) {
	joined := func(id, client string) offsetslog.Entry {
		return offsetslog.Entry{Kind: offsetslog.KindMember, Member: &id, Details: &offsetslog.Member{ID: id, Instance: new("worker"), ClientID: client}}
	}
	epoch := offsetslog.Entry{Kind: offsetslog.KindEpoch, Epoch: new(int32(7))}
	deleted := offsetslog.Entry{Kind: offsetslog.KindMember, Member: new("old"), Deleted: true}
	for name, start := range map[string][]offsetslog.Entry{"complete": {joined("old", "a"), epoch}, "compacted": {epoch, joined("old", "a")}} {
		var got []string
		for _, o := range Generations(append(start, deleted, joined("new", "a"), joined("new", "b")), map[string]watch.Member{}) {
			for _, m := range o.Record.Members {
				got = append(got, fmt.Sprintf("%d %s %s", o.Record.Generation, m.ID, m.ClientID))
			}
		}
		if want := []string{"7 old a", "7 new b"}; !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
