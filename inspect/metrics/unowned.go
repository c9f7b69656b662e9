package metrics

import (
	"slices"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/internal/wire"
)

// unownedRecords counts the records in subscribed partitions that have neither an owner nor a
// committed offset. They are in no lag, age or stall. If the poll cannot tell whether there are any,
// as during a rebalance, known is false.
func unownedRecords(found inspect.Group) (records int64, known bool) {
	isEmpty := found.Members != nil && len(found.Members) == 0
	if isEmpty || wire.OrEmpty(found.Type) == wire.TypeShare { // a share group's partitions have no owners
		return 0, true
	}
	isStable := wire.OrEmpty(found.State) == "Stable"
	lacksAssignment := slices.ContainsFunc(found.Members, func(m inspect.Member) bool { return m.Assigned == nil })
	if !isStable || found.Members == nil || lacksAssignment || found.Lag == nil {
		return 0, false
	}
	isComplete := true
	for _, row := range found.Lag.Partitions {
		switch {
		case row.Start == nil, row.End == nil:
			isComplete = false // if metadata is unavailable too, unowned partitions have no rows
		case row.Member != nil, row.Committed != nil:
		case row.Uncommitted:
			records += max(*row.End-*row.Start, 0)
		default:
			isComplete = false // it may have a commit
		}
	}
	return records, isComplete || records > 0
}
