package metrics

import (
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect"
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

	share := polled("g", "Stable", waiting)
	share.Type = new("share")
	unreadAssignment := polled("g", "Stable", waiting)
	unreadAssignment.Members[0].Assigned = nil
	unreadLag := polled("g", "Stable")
	unreadLag.Lag = nil
	unsubscribed := polled("g", "Stable", unreadOther)
	unsubscribed.Members[0].Topics = []string{"payments"}
	empty := polled("g", "Empty")
	empty.Members = []inspect.Member{}

	// first is the value after only this poll, and later the value if the previous poll found 3 records.
	for name, test := range map[string]struct {
		group        inspect.Group
		first, later string
	}{
		"two partitions":           {polled("g", "Stable", waiting, unownedRow(1, 0, 1)), "8", "8"},
		"an empty partition":       {polled("g", "Stable", unownedRow(0, 9, 9)), "absent", "absent"},
		"an owner":                 {polled("g", "Stable", owned), "absent", "absent"},
		"a commit":                 {polled("g", "Stable", committed), "absent", "absent"},
		"a deleted topic":          {polled("g", "Stable"), "absent", "absent"},
		"no members":               {empty, "absent", "absent"},
		"a share group":            {share, "absent", "absent"},
		"a rebalance":              {polled("g", "Reconciling", waiting), "absent", "3"},
		"an unreadable assignment": {unreadAssignment, "absent", "3"},
		"an unreadable commit":     {polled("g", "Stable", unreadCommit), "absent", "3"},
		"an unreadable log end":    {polled("g", "Stable", unreadEnd), "absent", "3"},
		"unreadable metadata":      {polled("g", "Stable", unreadTopic), "absent", "3"},
		"unreadable lag":           {unreadLag, "absent", "3"},
		"one of two is unreadable": {polled("g", "Stable", unreadEnd, unownedRow(1, 0, 5)), "5", "8"},

		"an owner beside an offline partition":      {polled("g", "Stable", owned, unreadTopic), "absent", "absent"},
		"an owner beside an unreadable topic":       {polled("g", "Stable", owned, unreadOther), "absent", "absent"},
		"no rows beside an unreadable topic":        {polled("g", "Stable", unreadOther), "absent", "3"},
		"a former topic beside an unreadable topic": {unsubscribed, "absent", "absent"},
	} {
		const series = `groupkit_group_unowned_records{group="g"}`
		e := New(nil, Options{})
		applyGroups(e, test.group)
		if got := valueOf(e, series); got != test.first {
			t.Errorf("%s: got %s after the first poll, want %s", name, got, test.first)
		}
		applyGroups(e, polled("g", "Stable", unownedRow(0, 0, 3)))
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
		applyGroups(e, polled("g", "Stable", committed, unownedRow(1, 0, records)))
		if got := valueOf(e, `groupkit_left_out{what="partitions"}`); got != want {
			t.Errorf("%d unowned records: got %s omitted partitions, want %s", records, got, want)
		}
	}
}
