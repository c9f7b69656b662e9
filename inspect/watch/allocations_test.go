package watch

import (
	"testing"
	"time"
)

// Most polls change nothing, so their garbage determines the peak memory on a large cluster.
func TestUnchangedPartitionsAllocateNothing(t *testing.T) {
	allocations := func(partitions int32) float64 {
		leader, epoch := int32(1), int32(7)
		poll := PartitionsLook{At: time.Unix(1, 0), Brokers: []int32{leader}}
		for p := range partitions {
			poll.Partitions = append(poll.Partitions, Partition{
				Topic: "orders", Partition: p, Leader: &leader, LeaderEpoch: &epoch, Replicas: poll.Brokers, ISR: poll.Brokers,
			})
		}
		d := NewDiffer(Config{})
		d.Partitions(poll)
		return testing.AllocsPerRun(10, func() { d.Partitions(poll) })
	}
	if few, many := allocations(1), allocations(1000); many > few {
		t.Errorf("got %v allocations for 1,000 unchanged partitions, want %v as for one", many, few)
	}
}

func TestOnlyAWaitingPartitionHoldsABacklog(t *testing.T) {
	d, at := NewDiffer(Config{}), time.Unix(1, 0)
	d.Groups(GroupsLook{At: at, Groups: []Group{{Group: "g"}}})
	for _, o := range []Offset{{Committed: 5, End: 5}, {Committed: 5, End: 9}, {Committed: 9, End: 9}} {
		d.Offsets(OffsetsLook{At: at, Group: "g", Offsets: []Offset{o}})
		if got, want := len(d.lags["g"]) > 0, o.End > o.Committed; got != want {
			t.Errorf("committed %d, end %d: got a backlog: %v, want %v", o.Committed, o.End, got, want)
		}
	}
}
