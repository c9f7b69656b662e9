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
	"github.com/groupkit/groupkit/internal/shell"
)

const (
	grantLog = "grant DESCRIBE and READ on the topic " + rpc.OffsetsTopicName

	// enoughHistory is the shortest period that shows repeated rebalances.
	enoughHistory = 2 * time.Minute
)

// longerPolling and longerTimeout return flags that exceed the settings of this run.
func (f *groupFacts) longerPolling() string { return shell.Longer("--for", enoughHistory, f.how.For) }
func (f *groupFacts) longerTimeout() string {
	return shell.Longer("--timeout", time.Minute, f.timeout.Round(time.Second))
}

func (f *groupFacts) allowMoreTime() string { return "allow more time (" + f.longerTimeout() + ")" }
func (f *groupFacts) stepAllowTime() string { return "Allow more time (" + f.longerTimeout() + ")." }
func (f *groupFacts) stepObserve() string {
	return "Observe the group for longer (" + f.longerPolling() + ")."
}

// checkUnread returns an inconclusive check for each reason why the group's progress is not fully known.
func (f *groupFacts) checkUnread() []explain.Check {
	return slices.Concat(f.unreadLag(), f.unreadRecords(), f.unreadPast())
}

// unreadLag says why the lag is missing. The errors of [Inspector.DescribeGroups] are no
// faults: they also cover topics that the group no longer consumes, and checkTopics covers the rest.
func (f *groupFacts) unreadLag() []explain.Check {
	const subject = "whether the group is making progress: "
	failure := f.recorder.Problem
	switch {
	case len(f.described.Errors) > 0:
		failure = &f.described.Errors[0]
	case f.how.NoLag, f.recorder.Absent, len(f.described.Data) > 0:
		return nil
	case failure == nil:
		return doubtProgress(subject+"its lag was not read; "+f.allowMoreTime(), f.stepAllowTime())
	}
	switch failure.Code {
	case CodeUnreachable: // its message does not name the flag
		return doubtProgress(subject+failure.Message+"; "+f.allowMoreTime(), f.stepAllowTime())
	case CodeTimeout:
		return doubtProgress(subject+failure.Message, f.stepAllowTime())
	}
	return doubtProgress(subject+failure.Message, "Fix this error first: "+failure.Message+".")
}

// checkUncommitted doubts the partitions that have no commit and no known backlog. Package explain describes
// the quiet ones.
func (f *groupFacts) checkUncommitted(partitions []rpc.PartitionID) []explain.Check {
	var failed, backdated []rpc.PartitionID
	for _, p := range partitions {
		if _, isLookedUp := f.arrivals[p]; !isLookedUp {
			failed = append(failed, p)
		} else if !f.isQuiet(p) {
			backdated = append(backdated, p)
		}
	}
	return slices.Concat(
		doubtUncommitted(failed, "the lookup of new records failed; "+f.allowMoreTime(), f.stepAllowTime()),
		doubtUncommitted(backdated, "the new records have old timestamps ("+f.longerPolling()+")", f.stepObserve()),
	)
}

func doubtUncommitted(partitions []rpc.PartitionID, reason, step string) []explain.Check {
	if len(partitions) == 0 {
		return nil
	}
	text := fmt.Sprintf("whether the members consume %s: the group has no committed offset there, and %s", namePartitions(partitions), reason)
	return doubtProgress(text, step)
}

// unreadRecords names the partitions that stand still before a single unread offset.
func (f *groupFacts) unreadRecords() []explain.Check {
	group := f.groupWithLag()
	if group == nil || wire.OrEmpty(group.Type) == wire.TypeShare {
		return nil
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
		return nil
	}
	text := fmt.Sprintf("whether a record or only a transaction marker waits in %s: grant READ on the topic if that is missing, or %s", namePartitions(partitions), f.allowMoreTime())
	if slices.ContainsFunc(f.described.Warnings, func(p Problem) bool { return p.Code == CodeTimeout }) {
		return doubtProgress(text, f.stepAllowTime())
	}
	return doubtProgress(text, fmt.Sprintf("Grant READ on the topic %q, if that is missing.", partitions[0].Topic))
}

// mayBeMarker reports whether a partition's lag is a single offset that could not be read.
func mayBeMarker(row PartitionLag) bool {
	hasLag := row.Lag != nil && *row.Lag > 0 && row.End != nil
	isUnread := row.Age == nil && row.Next == nil
	return hasLag && isUnread && !row.position(progress.Unread).HasBacklog()
}

// unreadPast describes a history that is too short to clear a group with lag.
func (f *groupFacts) unreadPast() []explain.Check {
	group := f.groupWithLag()
	limits := ofClass(classLimit, f.logProblems)
	isLimited := len(limits) > 0 || f.how.NoLog
	if !isLimited || group == nil || !slices.ContainsFunc(group.Lag.Partitions, isBacklogged) {
		return nil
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
		remedy = ", or " + f.allowMoreTime()
	case CodeNotAuthorized:
		remedy = ", or " + grantLog
	}
	seen := f.period.To.Sub(from)
	if seen.Round(defaultRecording) >= enoughHistory { // the last poll precedes the end of Explaining.For
		return nil
	}
	text := fmt.Sprintf("the group's progress before the last %s: observe it for longer (%s)%s", seen.Round(time.Second), f.longerPolling(), remedy)
	return doubtProgress(text, f.stepObserve())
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
