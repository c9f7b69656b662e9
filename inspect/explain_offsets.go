package inspect

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/internal/median"
)

// jumpFactor is how many times the usual advance a commit must cover to look like an offset reset.
const jumpFactor = 5

// checkEarlierOffsets looks for committed offsets that were outside the log, but no longer are. A
// consumer that retention overtakes resets its offset within seconds, and then seems to keep up.
func (f *groupFacts) checkEarlierOffsets(lag *GroupLag) []explain.Check {
	if len(lagWarnings(f.group, lag)) > 0 {
		return nil // checkDescription reports them
	}
	for _, sample := range slices.Backward(f.samples) {
		if len(sample.outOfRange) > 0 {
			text := fmt.Sprintf("at %s, but no longer: %s", sample.at.UTC().Format(time.TimeOnly+"Z"), sample.outOfRange[0].Message)
			return []explain.Check{failedCheck(explain.CheckOffsets, explain.Possible, text)}
		}
	}
	history := map[rpc.PartitionID][]int64{}
	for _, o := range f.logged {
		if c := o.Commit; c != nil {
			p := rpc.PartitionID{Topic: c.Topic, Partition: c.Partition}
			history[p] = append(history[p], c.Offset)
		}
	}
	var jumped []rpc.PartitionID
	for _, row := range lag.Partitions {
		if row.Start != nil && !row.Unsubscribed && jumpsOver(history[row.id()], *row.Start) {
			jumped = append(jumped, row.id())
		}
	}
	if len(jumped) == 0 {
		return nil
	}
	// A burst of records that were consumed, and deleted later, looks the same.
	text := fmt.Sprintf("whether records in %s were deleted unconsumed: the committed offset jumped over the log start offset, as after auto.offset.reset; check the members' logs", namePartitions(jumped))
	return doubtProgress(text, "Check the members' logs for an offset reset.")
}

// jumpsOver reports whether successive commits passed an offset in one unusually large step.
func jumpsOver(commits []int64, offset int64) bool {
	var steps []int64
	var passing int64
	for i := 1; i < len(commits); i++ {
		from, to := commits[i-1], commits[i]
		if to > from {
			steps = append(steps, to-from)
		}
		if from < offset && offset < to {
			passing = to - from
		}
	}
	return passing > 0 && passing/jumpFactor >= median.Upper(steps, 0)
}
