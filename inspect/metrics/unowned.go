package metrics

import (
	"slices"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/internal/wire"
)

// unownedRecords counts, by topic, the records in subscribed partitions that have neither an owner nor a
// committed offset. They are in no lag, age or stall.
type unownedRecords map[string]int64

func (u unownedRecords) total() (sum int64) {
	for _, records := range u {
		sum += records
	}
	return sum
}

// after returns the counts after a poll. A topic keeps its count if the poll cannot tell whether it has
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
	counts, unread := countUnowned(found.Lag.Partitions)
	for topic, records := range u {
		// Without metadata, unowned partitions have no rows, and the other rows are unreadable.
		mayLackMetadata := len(unread) > 0 && lacksSubscribedTopic(found, topic)
		isUnknown := unread[topic] || mayLackMetadata
		if isUnknown && counts[topic] == 0 {
			counts[topic] = records
		}
	}
	return counts
}

// countUnowned also returns the topics that have an unreadable row.
func countUnowned(rows []inspect.PartitionLag) (counts unownedRecords, unread map[string]bool) {
	counts = unownedRecords{}
	unread = map[string]bool{}
	for _, row := range rows {
		switch {
		case row.Start == nil, row.End == nil:
			unread[row.Topic] = true
		case row.Member != nil, row.Committed != nil:
		case row.Uncommitted:
			counts[row.Topic] += max(*row.End-*row.Start, 0)
		default:
			unread[row.Topic] = true // it may have a commit
		}
	}
	return counts, unread
}

// lacksSubscribedTopic reports whether a member subscribes to the topic, but the lag has no row for it.
func lacksSubscribedTopic(found inspect.Group, topic string) bool {
	isSubscribed := slices.ContainsFunc(found.Members, func(m inspect.Member) bool { return slices.Contains(m.Topics, topic) })
	hasRows := slices.ContainsFunc(found.Lag.Partitions, func(row inspect.PartitionLag) bool { return row.Topic == topic })
	return isSubscribed && !hasRows
}
