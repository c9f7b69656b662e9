package act

import (
	"context"
	"fmt"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// PlanUndo plans a reset to the offsets that [Actor.Reset] saved. Offsets are restored exactly,
// even if they are now out of range, and are deleted where there was none. Only the fencing token
// that a groupkit Member stored in the commit metadata keeps its current value. Otherwise it
// behaves like [Actor.PlanReset].
func (a *Actor) PlanUndo(ctx context.Context, before SavedOffsets) (inspect.Answer[*Reset], error) {
	wanted := make([]PartitionReset, 0, len(before.Offsets))
	for _, saved := range before.Offsets {
		wanted = append(wanted, PartitionReset{TopicPartition: saved.TopicPartition, To: saved.Commit})
	}
	return a.planCommits(ctx, before.ClusterID, before.Group, wanted, func(*PartitionReset, PartitionReset) *inspect.Problem { return nil })
}

// PlanAgain revalidates an earlier plan, possibly from another process, against the current state.
// The target offsets stay the same, and their effect is recomputed. Plans can be stored with
// encoding/json.
//
// Errors reports partitions in which the group has committed since ([CodeOffsetsMoved]) or whose
// target is now out of range ([CodeOutOfRange]), and [Actor.Reset] rejects such a plan. If anyway
// is true, these are Warnings, and an out-of-range offset is replaced by the nearest valid one. The
// original plan's errors carry over, except those about active members. Otherwise it behaves like
// [Actor.PlanReset].
func (a *Actor) PlanAgain(ctx context.Context, plan inspect.Answer[*Reset], anyway bool) (inspect.Answer[*Reset], error) {
	if plan.Data == nil {
		return plan, nil
	}
	var warnings []inspect.Problem
	answer, err := a.planCommits(ctx, plan.ClusterID, plan.Data.Group, plan.Data.Partitions, func(now *PartitionReset, was PartitionReset) *inspect.Problem {
		p := now.differsFrom(was)
		if p == nil || !anyway {
			if p != nil {
				p.Message += "; make a new plan, or apply this one regardless (--anyway)"
			}
			return p
		}
		warnings = append(warnings, *p)
		if now.To != nil && p.Code == CodeOutOfRange {
			now.To.Offset = min(max(now.To.Offset, now.Start), now.End)
		}
		return nil
	})
	answer.Warnings = append(answer.Warnings, warnings...)
	for _, p := range plan.Errors { // the plan has no rows for these errors, so they were not rechecked
		if p.Code != CodeGroupNotEmpty && p.Code != CodeCannotPause {
			answer.Errors = append(answer.Errors, p)
		}
	}
	return answer, err
}

// differsFrom reports a change since planning that invalidates the plan, or
// nil.
func (p *PartitionReset) differsFrom(was PartitionReset) *inspect.Problem {
	inRange := func(offset int64, r *PartitionReset) bool { return offset >= r.Start && offset <= r.End }
	switch {
	case p.To != nil && inRange(p.To.Offset, &was) && !inRange(p.To.Offset, p):
		return &inspect.Problem{
			Code: CodeOutOfRange, Target: nameOf(p.TopicPartition),
			Message: fmt.Sprintf("%s no longer has the planned offset %v: its offsets now range from %d to %d", nameOf(p.TopicPartition), p.To, p.Start, p.End),
		}
	case p.From.String() != was.From.String():
		return &inspect.Problem{
			Code: CodeOffsetsMoved, Target: nameOf(p.TopicPartition),
			Message: fmt.Sprintf("the group committed in %s since the plan was made: %v then, %v now", nameOf(p.TopicPartition), was.From, p.From),
		}
	}
	return nil
}

// planCommits plans the given commits. check may modify a row or reject it.
func (a *Actor) planCommits(ctx context.Context, cluster *string, group string, wanted []PartitionReset, check func(now *PartitionReset, was PartitionReset) *inspect.Problem) (inspect.Answer[*Reset], error) {
	answer, committed, err := a.begin(ctx, group, true)
	if err != nil || answer.Data == nil {
		return answer, err
	}
	if cluster != nil && answer.ClusterID != nil && *cluster != *answer.ClusterID {
		return reject(answer, inspect.Problem{
			Code: CodeOtherCluster, Target: problem.Cluster,
			Message: fmt.Sprintf("the offsets were saved on cluster %s, but this is cluster %s; connect to the original cluster", *cluster, *answer.ClusterID),
		})
	}
	var partitions []predict.TopicPartition
	for _, row := range wanted {
		partitions = append(partitions, row.TopicPartition)
	}
	logs, err := a.logs(ctx, partitions, ToEnd())
	if err != nil {
		return reject(answer, problem.From(err, problem.Cluster, "read the partitions' start and end offsets", "DESCRIBE on the topics"))
	}
	var fence int64 // the group's highest fencing token, which must not decrease
	for _, now := range committed {
		_, token := memberbytes.ReadFence(now.Metadata)
		fence = max(fence, token)
	}
	for _, was := range wanted {
		row := PartitionReset{TopicPartition: was.TopicPartition, From: offsetIn(committed, was.TopicPartition)}
		if was.To != nil {
			to, now := *was.To, ""
			if row.From != nil {
				now = row.From.Metadata
			}
			to.Metadata = memberbytes.RestoreNotes(to.Metadata, now, fence)
			row.To = &to
		}
		if _, err := logs.find(&row, ToEnd()); err != nil {
			answer.Errors = append(answer.Errors, noPlan(row.TopicPartition, err))
			continue
		}
		if p := check(&row, was); p != nil {
			answer.Errors = append(answer.Errors, *p)
		}
		row.measure()
		answer.Data.Partitions = append(answer.Data.Partitions, row)
	}
	return answer, nil
}
