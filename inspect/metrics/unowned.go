package metrics

import (
	"slices"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/private"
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
	if found.Lag == nil || private.Of(found.Lag) == nil {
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
		records, isUnowned := private.Of(found.Lag)[key]
		switch {
		case !isUnowned, row.Committed != nil:
			delete(counts, key)
		case records != nil:
			counts[key] = *records
		default:
			counts[key] = u[key]
		}
	}
	return counts
}

func lacksLogOffsets(row inspect.PartitionLag) bool { return row.Start == nil || row.End == nil }
