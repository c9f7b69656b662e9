package metrics

import (
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/private"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// valueOf returns the value of a series, or "absent".
func valueOf(e *Exporter, series string) string {
	_, rest, found := strings.Cut(string(e.Text()), "\n"+series+" ")
	if !found {
		return "absent"
	}
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

// polled returns a classic group with one member, as a poll finds it.
func polled(name, state string, rows ...inspect.PartitionLag) inspect.Group {
	return inspect.Group{
		Group: name, Type: new("classic"), State: &state,
		Members: []inspect.Member{{ID: "a", Topics: []string{"orders"}, Assigned: []inspect.TopicPartitions{}}},
		Lag:     &inspect.GroupLag{Partitions: rows},
	}
}

// withUnowned returns a stable group that has the given records in the unowned partitions of "orders".
func withUnowned(records map[int32]*int64, rows ...inspect.PartitionLag) inspect.Group {
	group := polled("g", "Stable", rows...)
	unowned := map[topicpart.ID]*int64{}
	for partition, waiting := range records {
		unowned[topicpart.Of("orders", partition)] = waiting
	}
	private.Set(group.Lag, unowned)
	return group
}

func applyGroups(e *Exporter, groups ...inspect.Group) {
	e.applyPoll(time.Now(), inspect.Answer[[]inspect.Group]{Data: groups})
}

// unownedRow returns a partition with neither an owner nor a commit.
func unownedRow(partition int32, start, end int64) inspect.PartitionLag {
	return inspect.PartitionLag{Topic: "orders", Partition: partition, Uncommitted: true, Start: &start, End: &end}
}

func TestUnownedRecords(t *testing.T) {
	waiting := unownedRow(0, 2, 9)
	owned := waiting
	owned.Member = new("a")
	committed := waiting
	committed.Uncommitted, committed.Committed, committed.Lag = false, new(int64(4)), new(int64(5))
	unreadCommit := waiting
	unreadCommit.Uncommitted = false
	unreadEnd := waiting
	unreadEnd.End = nil
	unreadTopic := owned
	unreadTopic.Start, unreadTopic.End = nil, nil
	unreadTopic.Partition = 1
	unreadOther := unreadTopic
	unreadOther.Topic = "payments"

	unreadLag := polled("g", "Stable")
	unreadLag.Lag = nil
	unsubscribed := withUnowned(nil, unreadOther)
	unsubscribed.Members[0].Topics = []string{"payments"}
	empty := withUnowned(nil)
	empty.Members = []inspect.Member{}
	type records = map[int32]*int64

	// first is the value after only this poll, and later the value if the previous poll found 3 records.
	for name, test := range map[string]struct {
		group        inspect.Group
		first, later string
	}{
		"two partitions":           {withUnowned(records{0: new(int64(7)), 1: new(int64(1))}, waiting, unownedRow(1, 0, 1)), "8", "8"},
		"an empty partition":       {withUnowned(records{0: new(int64(0))}, unownedRow(0, 9, 9)), "absent", "absent"},
		"an owner":                 {withUnowned(nil, owned), "absent", "absent"},
		"a commit":                 {withUnowned(records{0: committed.Lag}, committed), "absent", "absent"},
		"a deleted topic":          {withUnowned(nil), "absent", "absent"},
		"no members":               {empty, "absent", "absent"},
		"an unknown assignment":    {polled("g", "Reconciling", waiting), "absent", "3"},
		"an unreadable commit":     {withUnowned(records{0: nil}, unreadCommit), "absent", "3"},
		"an unreadable log end":    {withUnowned(records{0: nil}, unreadEnd), "absent", "3"},
		"unreadable metadata":      {withUnowned(nil, unreadTopic), "absent", "3"},
		"unreadable lag":           {unreadLag, "absent", "3"},
		"one of two is unreadable": {withUnowned(records{0: nil, 1: new(int64(5))}, unreadEnd, unownedRow(1, 0, 5)), "5", "8"},

		"an owner beside an offline partition":      {withUnowned(nil, owned, unreadTopic), "absent", "absent"},
		"an owner beside an unreadable topic":       {withUnowned(nil, owned, unreadOther), "absent", "absent"},
		"no rows beside an unreadable topic":        {withUnowned(nil, unreadOther), "absent", "3"},
		"a former topic beside an unreadable topic": {unsubscribed, "absent", "absent"},
	} {
		const series = `groupkit_group_unowned_records{group="g"}`
		e := New(nil, Options{})
		applyGroups(e, test.group)
		if got := valueOf(e, series); got != test.first {
			t.Errorf("%s: got %s after the first poll, want %s", name, got, test.first)
		}
		applyGroups(e, withUnowned(records{0: new(int64(3))}, unownedRow(0, 0, 3)))
		applyGroups(e, test.group)
		if got := valueOf(e, series); got != test.later {
			t.Errorf("%s: got %s after a poll that found 3, want %s", name, got, test.later)
		}
	}
}

func TestUnownedRecordsCountTowardMaxSeriesOnlyIfExported(t *testing.T) {
	committed := inspect.PartitionLag{Topic: "orders", Committed: new(int64(0)), Lag: new(int64(0))}
	for records, want := range map[int64]string{0: "0", 7: "1"} {
		e := New(nil, Options{MaxSeries: perGroup + perPartition})
		applyGroups(e, withUnowned(map[int32]*int64{1: &records}, committed, unownedRow(1, 0, records)))
		if got := valueOf(e, `groupkit_left_out{what="partitions"}`); got != want {
			t.Errorf("%d unowned records: got %s omitted partitions, want %s", records, got, want)
		}
	}
}
