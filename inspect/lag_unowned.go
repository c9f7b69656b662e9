package inspect

import (
	"slices"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/internal/private"
)

// unownedPartitions are the partitions of a stable group's topics that it has assigned to no member. Each has the
// number of its waiting records, or nil if that is unknown. The map is nil if the assignment is unknown or changing.
type unownedPartitions = map[rpc.PartitionID]*int64

// sharedUnowned shares a group's unowned partitions with the exporter and groupctl.
type sharedUnowned = private.Value[unownedPartitions]

// findUnowned sets the unowned partitions in a group's lag. A group without members has none.
func findUnowned(group *Group) {
	isChanging := len(group.Members) > 0 && wire.OrEmpty(group.State) != stateStable
	isUnknown := group.Members == nil || slices.ContainsFunc(group.Members, func(m Member) bool { return m.Assigned == nil })
	if isChanging || isUnknown {
		return
	}
	consumed := currentTopics(group)
	unowned := unownedPartitions{}
	for _, row := range group.Lag.Partitions {
		if row.Member == nil && consumed[row.Topic] {
			unowned[row.id()] = row.waiting()
		}
	}
	for _, m := range group.Members { // the rows of a share group name no member
		deleteAssigned(unowned, m.Assigned)
	}
	private.Set(&group.Lag.sharedUnowned, unowned)
}

func deleteAssigned(unowned unownedPartitions, assigned []TopicPartitions) {
	for _, topic := range assigned {
		for _, p := range topic.Partitions {
			delete(unowned, rpc.PartitionID{Topic: topic.Topic, Partition: p})
		}
	}
}

// waiting returns the lag, or all records of a partition without a committed offset. It returns nil if that is unknown.
func (p *PartitionLag) waiting() *int64 {
	if p.Uncommitted && p.Start != nil && p.End != nil {
		return new(max(*p.End-*p.Start, 0))
	}
	return p.Lag
}
