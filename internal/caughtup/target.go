package caughtup

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

var (
	errTruncated   = errors.New("the log was truncated during the wait")
	errNotSeenYet  = errors.New("no broker has responded yet")
	errNotChecked  = errors.New("the latest snapshot does not include the partition")
	errNewLeader   = errors.New("its new leader has not confirmed that the log is intact")
	errOldLeader   = errors.New("only a former leader has responded")
	errUncommitted = behindError("the group has no committed offset")
)

// A behindError says why the group is known not to have committed a partition's end.
type behindError string

func (e behindError) Error() string { return string(e) }

// A target is one partition of a goal.
type target struct {
	id kgox.TopicPartition

	listed bool     // the next three fields are set
	log    kgox.Log // at the call
	stable int64    // where an open transaction held back records when last checked; at least log.End if none did
	epoch  int32    // the latest leader epoch in which the log still reached its end

	pastEnd Commit // the last commit that was past the log's end; it stays invalid when the log grows in that epoch
	pending error  // why the latest snapshot does not show the end as committed; nil if it does
}

// hasRecords reports whether the partition is known to have had records at the call.
func (t *target) hasRecords() bool { return t.listed && t.log.Start < t.log.End }

// isHeldBack reports whether a transaction that was open at the call may still be open.
func (t *target) isHeldBack() bool { return t.listed && t.stable < t.log.End }

// hasWork reports whether the member knows of records before the end that it can handle now. If its log was
// truncated, the high watermark is lower than the end.
func (t *target) hasWork(own Owned) bool {
	isBehind := own.Position < 0 || own.Position < min(t.log.End, t.stable, own.HighWatermark)
	return t.hasRecords() && isBehind && !own.MayBeDeleted
}

// lags reports whether the member, which owns the partition, is known not to have committed the end.
func (t *target) lags(own Owned) bool {
	return t.hasRecords() && min(own.Position, own.Committed) < t.log.End
}

// observe applies a snapshot in which the topic has the given ID. It returns an error if the log has lost records.
func (t *target) observe(s Snapshot, topicID [16]byte) (lost error) {
	state := s.Logs[t.id]
	if !t.listed && state.Err == nil && state.Bounds != nil {
		t.listed = true
		t.log = *state.Bounds
		t.stable = t.log.End
		t.epoch = state.Epoch
	}
	if state.Err == nil && state.Stable != nil {
		t.stable = *state.Stable
	}
	if t.listed && !t.hasRecords() {
		t.pending = nil
		return nil
	}
	if _, isIncluded := s.Logs[t.id]; !isIncluded {
		t.pending = cmp.Or(t.pending, errNotChecked)
		return nil
	}

	epoch := t.epoch
	t.pending = t.verifyLog(s)
	if errors.Is(t.pending, errTruncated) {
		return fmt.Errorf("%s: %w", t.name(), t.pending)
	}
	if t.pending == nil && t.epoch > epoch && t.pastEnd != (Commit{}) {
		*t = target{id: t.id, pending: errNewLeader} // the end may have been a former leader's, so list it again
	}
	if t.pending == nil {
		t.pending = t.verifyCommit(s, topicID)
	}
	return nil
}

// verifyLog returns nil if the snapshot shows that the log still has the listed offsets, apart from expired ones.
func (t *target) verifyLog(s Snapshot) error {
	now := s.Logs[t.id]
	hasEpochs := now.Epoch >= 0 && t.epoch >= 0
	switch {
	case now.Err != nil:
		return fmt.Errorf("cannot list its offsets: %w", now.Err)
	case !t.listed:
		return errNotSeenYet
	case hasEpochs && now.Epoch < t.epoch:
		return errOldLeader
	case now.HighWatermark < t.log.End:
		return fmt.Errorf("%w, from offset %d to %d", errTruncated, t.log.End, now.HighWatermark)
	case !hasEpochs || now.Epoch == t.epoch:
		return nil
	case now.EpochEnd == nil || now.EpochEnd.Epoch != t.epoch:
		return errNewLeader
	case 0 <= now.EpochEnd.Offset && now.EpochEnd.Offset < t.log.End: // the log has grown again since
		return fmt.Errorf("%w, from offset %d to %d", errTruncated, t.log.End, now.EpochEnd.Offset)
	}
	t.epoch = now.Epoch
	return nil
}

// verifyCommit returns nil if the snapshot has a valid commit at or past the end.
func (t *target) verifyCommit(s Snapshot, topicID [16]byte) error {
	commit, ok := s.Commits[t.id]
	if err := cmp.Or(s.CommitsErr, commit.Err); err != nil {
		return fmt.Errorf("cannot fetch the committed offset: %w", err)
	}
	place := memberbytes.TopicOffset{Cluster: s.Cluster, TopicID: topicID, Offset: commit.Offset}
	log := s.Logs[t.id]
	isCommitted := ok && commit.Offset >= 0
	switch {
	case !isCommitted && log.HasOnlySkipped:
		return nil
	case !isCommitted:
		return errUncommitted
	case commit.Offset > log.HighWatermark || commit == t.pastEnd:
		t.pastEnd = commit
		return fmt.Errorf("the committed offset %d is past the log's end at %d", commit.Offset, t.log.End)
	case topicID != [16]byte{} && commit.Metadata.Contradicts(place):
		return behindError(fmt.Sprintf("the committed offset %d belongs to a deleted topic of the same name", commit.Offset))
	case commit.Offset < t.log.End && !log.HasOnlySkipped:
		return behindError(fmt.Sprintf("the group was at offset %d of %d when last checked%s", commit.Offset, t.log.End, t.explainTransaction(commit.Offset)))
	}
	return nil
}

// explainTransaction returns a clause about the open transaction that an offset has yet to pass, or "".
func (t *target) explainTransaction(offset int64) string {
	if !t.isHeldBack() || offset > t.stable {
		return ""
	}
	return fmt.Sprintf(", and must wait for the transaction that is open since offset %d", t.stable)
}

func (t *target) name() string { return fmt.Sprintf("%s[%d]", t.id.Topic, t.id.Partition) }
