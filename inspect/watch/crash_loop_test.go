package watch

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestCrashLoopIsAStallWhileItLasts(t *testing.T) {
	// runs returns members that each live for a second, between two polls of the offsets.
	runs := func(starts ...int) func(int) []Member {
		return func(second int) []Member {
			if slices.Contains(starts, second) {
				return []Member{member(fmt.Sprint("pod-", second), 0)}
			}
			return nil
		}
	}
	shutdown := func(second int) (members []Member) {
		if second >= 30 {
			return nil
		}
		members = append(members, member(fmt.Sprint("pod-", second/5), 0))
		for i := second/5 + 1; i < 6; i++ {
			members = append(members, member(fmt.Sprint("pod-", i), int32(i)))
		}
		return members
	}
	stuck := func(int) Offset { return Offset{Committed: 5} }
	advancing := func(second int) Offset { return Offset{Committed: int64(second / 60)} }
	notDue := func(int) Offset { return Offset{Due: after(130 * time.Second)} }
	for _, test := range []struct {
		name    string
		members func(second int) []Member
		offset  func(second int) Offset
		want    []string
	}{
		{"a restart every minute", runs(5, 65, 125, 185), stuck, []string{"130: stalled", "430: abandoned"}},
		{"a backoff that doubles", runs(5, 15, 35, 75, 155, 315, 615), stuck, []string{"70: stalled", "1220: abandoned"}},
		{"two restarts", runs(5, 65), stuck, nil},
		{"a rare job", runs(5, 705, 1405), stuck, nil},
		{"a job that makes progress", runs(5, 65, 125, 185), advancing, nil},
		{"a job before a retry is due", runs(5, 65, 125), notDue, nil},
		{"members shut down one after another", shutdown, stuck, nil},
	} {
		d := NewDiffer(Config{})
		var got []string
		for second := range 1500 {
			at := time.Duration(second) * time.Second
			if members := test.members(second); len(members) > 0 {
				pollGroup(d, at, group("Stable", members...))
			} else {
				pollGroup(d, at, group("Empty"))
			}
			if second%10 != 0 {
				continue
			}
			offset := test.offset(second)
			offset.Topic, offset.End = "orders", 100
			for _, e := range d.Offsets(OffsetsLook{At: after(at), Group: "g", Offsets: []Offset{offset}}) {
				if e.Lag.Stalled {
					got = append(got, fmt.Sprint(second, ": stalled"))
				} else if e.Lag.Abandoned {
					got = append(got, fmt.Sprint(second, ": abandoned"))
				}
			}
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}

func TestCrashLoopIsFoundInTheLogAlone(t *testing.T) {
	d := NewDiffer(Config{})
	empty := group("Empty")
	empty.OffsetsPartition = new(int32(0))
	read := func(at time.Duration, records ...GroupRecord) {
		d.Records(RecordsLook{At: after(at), Partitions: []int32{0}, Records: records})
	}
	read(0)
	pollGroup(d, time.Second, empty)
	read(2 * time.Second)
	for run := range int32(4) {
		at := time.Duration(run+1) * time.Minute
		events := d.Offsets(OffsetsLook{At: after(at), Group: "g", Offsets: []Offset{{Topic: "orders", End: 9}}})
		if got, want := len(events) > 0, run == 3; got != want {
			t.Errorf("after %d crashes: got %+v, want a stall: %t", run, events, want)
		}
		joined := GroupRecord{Group: "g", Generation: 2*run + 1, Members: []Member{member(fmt.Sprint("pod-", run), 0)}}
		read(at+time.Second, joined, GroupRecord{Group: "g", Generation: 2*run + 2})
	}
}
