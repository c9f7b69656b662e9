package metrics

import (
	"slices"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// unownedRecords counts the records in subscribed partitions that have neither an owner nor a
// committed offset. They are in no lag, age or stall.
type unownedRecords map[partitionKey]int64

func (u unownedRecords) total() (sum int64) {
	for _, records := range u {
		sum += records
	}
	return sum
}

// after returns the counts after a poll. A partition keeps its count if the poll cannot tell whether it has
// such records, as during a rebalance.
func (u unownedRecords) after(found inspect.Group) unownedRecords {
	isEmpty := found.Members != nil && len(found.Members) == 0
	if isEmpty || wire.OrEmpty(found.Type) == wire.TypeShare { // a share group's partitions have no owners
		return nil
	}
	isStable := wire.OrEmpty(found.State) == "Stable"
	lacksAssignment := slices.ContainsFunc(found.Members, func(m inspect.Member) bool { return m.Assigned == nil })
	if !isStable || found.Members == nil || lacksAssignment || found.Lag == nil {
		return u
	}
	counts := unownedRecords{}
	// Without metadata, unowned partitions have no rows, and the other rows have no log offsets.
	mayLackMetadata := slices.ContainsFunc(found.Lag.Partitions, lacksLogOffsets)
	for key, records := range u {
		subscribes := func(m inspect.Member) bool { return slices.Contains(m.Topics, key.Topic) }
		if mayLackMetadata && slices.ContainsFunc(found.Members, subscribes) {
			counts[key] = records
		}
	}
	for _, row := range found.Lag.Partitions {
		key := topicpart.Of(row.Topic, row.Partition)
		switch {
		case row.Member != nil, row.Committed != nil:
			delete(counts, key)
		case row.Uncommitted && !lacksLogOffsets(row):
			counts[key] = max(*row.End-*row.Start, 0)
		default:
			counts[key] = u[key]
		}
	}
	return counts
}

func lacksLogOffsets(row inspect.PartitionLag) bool { return row.Start == nil || row.End == nil }
