package act

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/internal/parse"
)

const (
	// CodeFutureTime means that the target time is in the future, so the plan skips all waiting
	// records.
	CodeFutureTime inspect.Code = "FUTURE_TIME"
	// CodeTimestampAsOffset means that the requested offset is past the log end and looks like a
	// Unix timestamp. The caller probably meant [ToTime].
	CodeTimestampAsOffset inspect.Code = "TIMESTAMP_AS_OFFSET"
	// CodeSkipsNoRecord means that a forward [ShiftBy] would not skip any record. The offsets that
	// it passes hold only transaction markers or aborted records, or were removed by compaction.
	CodeSkipsNoRecord inspect.Code = "SKIPS_NO_RECORD"
)

// likelyMistake warns about a position that was probably meant to go back, but resolves to the log end.
func likelyMistake(plan *Reset, position Position, now time.Time) []inspect.Problem {
	if at := time.UnixMilli(position.n).UTC(); position.kind == toTime && at.After(now) {
		return []inspect.Problem{{
			Code: CodeFutureTime, Target: plan.Group,
			Message: fmt.Sprintf("%s is %v in the future, so the plan skips all waiting records; if you meant local time, give its zone, such as +02:00, instead of Z", at.Format(time.RFC3339), at.Sub(now).Round(time.Second)),
		}}
	}
	for _, row := range plan.Partitions {
		var offset int64
		switch position.kind {
		case toOffset:
			offset = position.n
		case toOffsets:
			offset = position.from.offsets[row.TopicPartition]
		}
		if at, plausible := parse.Epoch(offset, now); plausible && offset > row.End {
			return []inspect.Problem{{
				Code: CodeTimestampAsOffset, Target: plan.Group,
				Message: fmt.Sprintf("%d looks like a Unix timestamp but is read as an offset, so the plan skips all waiting records in %s; to reset to that time, use --to %s", offset, nameOf(row.TopicPartition), at.Format(time.RFC3339Nano)),
			}}
		}
	}
	return nil
}

// emptyShifts warns where a shift that should skip a bad record stops before it. Consumers often
// commit the offset of the marker that precedes their next record.
//
// The check is best effort: it needs READ on the topic, and covers only small plans.
func (a *Actor) emptyShifts(ctx context.Context, plan *Reset) (warnings []inspect.Problem) {
	const maxPartitions = 8
	inflater, err := rpc.NewInflater()
	if err != nil || len(plan.Partitions) > maxPartitions {
		return nil
	}
	ctx, cancel := rpc.Step(ctx, rpc.Third)
	defer cancel()
	cluster := rpc.New(a.client)
	var budget atomic.Int64
	budget.Store(rpc.RecordBytes)
	for _, row := range plan.Partitions {
		if row.Skipped == nil || *row.Skipped == 0 {
			continue
		}
		from := rpc.RecordsFrom{PartitionID: rpc.PartitionID{Topic: row.Topic, Partition: row.Partition}, At: row.From.Offset}
		leader := rpc.LeaderIn(cluster.Leaders(ctx, []string{row.Topic}, nil).ByName, from.PartitionID)
		if leader < 0 {
			continue
		}
		cluster.FirstRecords(ctx, leader, []rpc.RecordsFrom{from}, func(rpc.PartitionID) int64 { return row.End }, &budget, inflater, func(read rpc.RecordsFrom) {
			if len(read.Records) == 0 || read.Records[0].Offset < row.To.Offset {
				return
			}
			next := read.Records[0].Offset
			warnings = append(warnings, inspect.Problem{
				Code: CodeSkipsNoRecord, Target: nameOf(row.TopicPartition),
				Message: fmt.Sprintf("the plan skips no record in %s, only transaction markers or removed records; the next record is at offset %d, so use --to %d to skip it", nameOf(row.TopicPartition), next, next+1),
			})
		})
	}
	return warnings
}
