package inspect

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/internal/progress"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
)

const (
	allowMoreTime = "allow more time (--timeout 1m)"
	// enoughHistory is the shortest period that shows repeated rebalances.
	enoughHistory = 2 * time.Minute
)

// checkUnread returns an inconclusive check for each reason why the group's progress is not fully known.
func (f *groupFacts) checkUnread() []explain.Check {
	var checks []explain.Check
	for _, doubt := range []string{f.unreadLag(), f.unreadRecords(), f.unreadPast()} {
		if doubt != "" {
			checks = append(checks, inconclusiveCheck(explain.CheckProgress, doubt))
		}
	}
	return checks
}

// unreadLag says why the lag is missing, or returns "". The errors of [Inspector.DescribeGroups] are no
// faults: they also cover topics that the group no longer consumes, and checkTopics covers the rest.
func (f *groupFacts) unreadLag() string {
	const subject = "whether the group is making progress: "
	failure := f.recorder.Problem
	switch {
	case len(f.described.Errors) > 0:
		failure = &f.described.Errors[0]
	case f.how.NoLag, f.recorder.Absent, len(f.described.Data) > 0:
		return ""
	case failure == nil:
		return subject + "its lag was not read; " + allowMoreTime
	}
	if failure.Code == CodeUnreachable { // its message does not name the flag
		return subject + failure.Message + "; " + allowMoreTime
	}
	return subject + failure.Message
}

// unreadRecords names the partitions that stand still before a single unread offset, or returns "".
func (f *groupFacts) unreadRecords() string {
	group := f.groupWithLag()
	if group == nil || wire.OrEmpty(group.Type) == wire.TypeShare {
		return ""
	}
	var partitions []rpc.PartitionID
	for _, row := range group.Lag.Partitions {
		if row.Unsubscribed || !mayBeMarker(row) {
			continue
		}
		arrivedAfter, _ := f.samples.arrival(row.id(), *row.End-1)
		if arrivedAfter.IsZero() {
			partitions = append(partitions, row.id())
		}
	}
	if len(partitions) == 0 {
		return ""
	}
	return fmt.Sprintf("whether a record or only a transaction marker waits in %s: grant READ on the topic if that is missing, or %s", namePartitions(partitions), allowMoreTime)
}

// mayBeMarker reports whether a partition's lag is a single offset that could not be read.
func mayBeMarker(row PartitionLag) bool {
	hasLag := row.Lag != nil && *row.Lag > 0 && row.End != nil
	isUnread := row.Age == nil && row.Next == nil
	return hasLag && isUnread && !row.position(progress.Unread).HasBacklog()
}

// unreadPast describes a history that is too short to clear a group with lag, or returns "".
func (f *groupFacts) unreadPast() string {
	group := f.groupWithLag()
	limits := ofClass(classLimit, f.logProblems)
	isLimited := len(limits) > 0 || f.how.NoLog
	if !isLimited || group == nil || !slices.ContainsFunc(group.Lag.Partitions, isBacklogged) {
		return ""
	}
	from := f.began
	remedy := ""
	var limit Problem
	if len(limits) > 0 {
		limit = limits[0]
	}
	switch limit.Code {
	case CodeLogTruncated, CodeRecordUnreadable: // the latest entries were read
		from = cmp.Or(f.commits.from, from)
	case CodeTimeout, CodeUnreachable:
		remedy = ", or " + allowMoreTime
	case CodeNotAuthorized:
		remedy = ", or grant DESCRIBE and READ on the topic " + rpc.OffsetsTopicName
	}
	seen := f.period.To.Sub(from)
	if seen.Round(defaultRecording) >= enoughHistory { // the last poll precedes the end of Explaining.For
		return ""
	}
	return fmt.Sprintf("the group's progress before the last %s: observe it for longer (--for 2m)%s", seen.Round(time.Second), remedy)
}

func isBacklogged(row PartitionLag) bool {
	return hasDueRecord(row) || mayBeMarker(row)
}

// isLagUnknown reports whether an unknown number of records may wait in a partition.
func isLagUnknown(row PartitionLag) bool {
	switch {
	case row.Lag != nil, row.Unsubscribed:
		return false
	case !row.Uncommitted, row.Start == nil, row.End == nil:
		return true
	}
	return row.Member != nil && *row.Start < *row.End
}
