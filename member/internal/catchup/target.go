package catchup

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/request"
)

var (
	errTruncated   = errors.New("the log was truncated during the wait")
	errNotSeenYet  = errors.New("no broker has responded yet")
	errNotChecked  = errors.New("the latest snapshot does not include the partition")
	errNewLeader   = errors.New("its new leader has not confirmed that the log is intact")
	errOldLeader   = errors.New("only a former leader has responded")
	errUncommitted = errors.New("the group has no committed offset")
)

// A target is one partition of a goal.
type target struct {
	id kgox.TopicPartition

	listed bool     // the next three fields are set
	log    kgox.Log // at the call
	stable int64    // where an open transaction held back records when last checked; at least log.End if none did
	epoch  int32    // the latest leader epoch in which the log still reached its end

	pastEnd request.Commit // the last commit that was past the log's end; it stays invalid when the log grows in that epoch
	pending error          // why the latest snapshot does not show the end as committed; nil if it does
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
func (t *target) observe(s snapshot, topicID [16]byte) (lost error) {
	state := s.logs[t.id]
	if !t.listed && state.err == nil && state.bounds != nil {
		t.listed = true
		t.log = *state.bounds
		t.stable = t.log.End
		t.epoch = state.epoch
	}
	if state.err == nil && state.stable != nil {
		t.stable = *state.stable
	}
	if t.listed && !t.hasRecords() {
		t.pending = nil
		return nil
	}
	if _, isIncluded := s.logs[t.id]; !isIncluded {
		t.pending = cmp.Or(t.pending, errNotChecked)
		return nil
	}

	epoch := t.epoch
	t.pending = t.verifyLog(s)
	if errors.Is(t.pending, errTruncated) {
		return fmt.Errorf("%s: %w", t.name(), t.pending)
	}
	if t.pending == nil && t.epoch > epoch && t.pastEnd != (request.Commit{}) {
		*t = target{id: t.id, pending: errNewLeader} // the end may have been a former leader's, so list it again
	}
	if t.pending == nil {
		t.pending = t.verifyCommit(s, topicID)
	}
	return nil
}

// verifyLog returns nil if the snapshot shows that the log still has the listed offsets, apart from expired ones.
func (t *target) verifyLog(s snapshot) error {
	now := s.logs[t.id]
	hasEpochs := now.epoch >= 0 && t.epoch >= 0
	switch {
	case now.err != nil:
		return fmt.Errorf("cannot list its offsets: %w", now.err)
	case !t.listed:
		return errNotSeenYet
	case hasEpochs && now.epoch < t.epoch:
		return errOldLeader
	case now.highWatermark < t.log.End:
		return fmt.Errorf("%w, from offset %d to %d", errTruncated, t.log.End, now.highWatermark)
	case !hasEpochs || now.epoch == t.epoch:
		return nil
	case now.epochEnd == nil || now.epochEnd.Epoch != t.epoch:
		return errNewLeader
	case 0 <= now.epochEnd.Offset && now.epochEnd.Offset < t.log.End: // the log has grown again since
		return fmt.Errorf("%w, from offset %d to %d", errTruncated, t.log.End, now.epochEnd.Offset)
	}
	t.epoch = now.epoch
	return nil
}

// verifyCommit returns nil if the snapshot has a valid commit at or past the end.
func (t *target) verifyCommit(s snapshot, topicID [16]byte) error {
	commit, ok := s.commits[t.id]
	if err := cmp.Or(s.commitsErr, commit.Err); err != nil {
		return fmt.Errorf("cannot fetch the committed offset: %w", err)
	}
	place := memberbytes.TopicOffset{Cluster: s.cluster, TopicID: topicID, Offset: commit.Offset}
	switch highWatermark := s.logs[t.id].highWatermark; {
	case !ok || commit.Offset < 0:
		return errUncommitted
	case commit.Offset > highWatermark || commit == t.pastEnd:
		t.pastEnd = commit
		return fmt.Errorf("the committed offset %d is past the log's end at %d", commit.Offset, t.log.End)
	case topicID != [16]byte{} && commit.Metadata.Contradicts(place):
		return fmt.Errorf("the committed offset %d belongs to a deleted topic of the same name", commit.Offset)
	case commit.Offset < t.log.End:
		return fmt.Errorf("the group was at offset %d of %d when last checked%s", commit.Offset, t.log.End, t.explainTransaction(commit.Offset))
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
