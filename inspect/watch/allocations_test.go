package watch

import (
	"testing"
	"time"
)

// Most polls change nothing, so their garbage determines the peak memory on a large cluster.
func TestUnchangedPartitionsAllocateNothing(t *testing.T) {
	allocations := func(partitions int32) float64 {
		leader, epoch := int32(1), int32(7)
		look := PartitionsLook{At: time.Unix(1, 0), Brokers: []int32{leader}}
		for p := range partitions {
			look.Partitions = append(look.Partitions, Partition{
				Topic: "orders", Partition: p, Leader: &leader, LeaderEpoch: &epoch, Replicas: look.Brokers, ISR: look.Brokers,
			})
		}
		d := NewDiffer(Config{})
		d.Partitions(look)
		return testing.AllocsPerRun(10, func() { d.Partitions(look) })
	}
	if few, many := allocations(1), allocations(1000); many > few {
		t.Errorf("got %v allocations for 1,000 unchanged partitions, want %v as for one", many, few)
	}
}
