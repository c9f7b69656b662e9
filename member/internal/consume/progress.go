package consume

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/blocked"
)

// partitionProgress is what the progress rule keeps for one partition. The partition's lock guards it.
type partitionProgress struct {
	blocked.Tracker
	stage    blocked.Stage
	estimate *int64 // where the partition will probably start, for its lag while the position is unknown

	failure       handlerFailure
	commitFailure blocked.Setback
	committedThen kgo.EpochOffset // the committed offset at the time of commitFailure
}

// A handlerFailure is the oldest record of a partition that the handler is retrying.
type handlerFailure struct {
	blocked.Setback
	offset int64
	chain  *chain
	number int64     // in the ledger
	single bool      // the function of Each failed on it
	late   bool      // it was handled, and then its work failed
	last   time.Time // the partition's latest failure, also of another key
}

// judgeLocked completes the facts and applies the rule.
func (p *partition) judgeLocked(now time.Time, f blocked.Facts, limits blocked.Limits) blocked.Diagnosis {
	w := &p.watched
	if p.gate.isPaused() || !f.Active || !p.isFailingLocked() {
		w.failure = handlerFailure{}
	}
	if !p.isUncommittedLocked() || p.offsets.committed != w.committedThen {
		w.commitFailure = blocked.Setback{}
	}
	f.Active = f.Active && p.phase == open
	f.Paused, f.Stopped, f.Stage = p.gate.isPaused(), p.gate.err(), w.stage
	f.Next, f.End, f.Queued = p.fetch.Next(), p.fetch.End(), p.hasRecordsLocked()
	f.Handler, f.Commit = w.failure.Setback, w.commitFailure
	f.LastFailure = w.failure.last
	f.Pending = p.pending.factsLocked()
	if p.isStartingLocked() {
		s := p.starting.State()
		f.Startup = s.Setback
		f.StartStalled = s.Stalled
		if f.Startup.Err == nil {
			f.Startup.At = slices.MaxFunc([]time.Time{p.progress, s.Progress}, time.Time.Compare)
		}
	}
	for l := range p.lanesLocked() {
		if l.waitsForPendingLocked() {
			continue
		}
		if l.stalled != nil && f.Stalled.Err == nil {
			f.Stalled, f.StallWrite = blocked.Setback{Err: l.stalled, At: l.progress}, !errors.Is(l.stalled, ErrStalled)
		}
		if c := l.call; c != nil && (f.Call.Began.IsZero() || c.began.Before(f.Call.Began)) {
			f.Call = blocked.Call{Began: c.began, Reports: c.Reports()}
		} else if l.waits == errPredecessor {
			f.Call = blocked.Call{Began: l.progress}
		}
		if c := l.call; c != nil && l.chain == w.failure.chain && c.Beats.Load() > 0 {
			f.RetryAdvances = true
		}
		switch {
		case l.unwritten == nil:
		case !isInFlight(l.unwritten):
			f.Refused = l.unwritten
		case f.Write.Err == nil || l.progress.Before(f.Write.At):
			f.Write = blocked.Setback{Err: l.unwritten, At: l.progress} // which does not change during a write
		}
	}
	v := w.Judge(now, f, limits)
	if v.Err != nil && !v.Reported {
		v.Err = fmt.Errorf("%s[%d] is blocked: %w", p.id.Topic, p.id.Partition, v.Err)
	}
	return v
}

// isInFlight reports whether a lane's write is only waiting for its first response. After a
// rejection the lane's error wraps one of these.
func isInFlight(unwritten error) bool {
	return unwritten == errUnacknowledged || unwritten == errDeadLetterPending || unwritten == errRetryPending
}

// handledUpToLocked returns the offset from which lag is counted, or -1 if it is unknown.
func (p *partition) handledUpToLocked() int64 {
	switch position := p.positionLocked().Offset; {
	case position >= 0:
		return position
	case !p.ledger.IsEmpty():
		_, oldest := p.ledger.Oldest()
		return oldest.Offset
	case !p.queue.isEmpty():
		return p.queue.oldest().records[0].Offset
	}
	return p.fetch.Next()
}

// noteRetry records that the lane is about to retry the records of a failure.
func (l *lane) noteRetry(number int64, f *failure) {
	p := l.of
	p.mu.Lock()
	defer p.mu.Unlock()
	offset, known := f.Records[0].Offset, &p.watched.failure
	if !p.isFailingLocked() || offset < known.offset {
		*known = handlerFailure{Setback: blocked.Setback{At: time.Now()}, offset: offset, chain: l.chain, number: number}
	}
	known.last = time.Now()
	if offset == known.offset {
		known.single = f.single
		known.late = f.work != nil
		known.Err = fmt.Errorf("the handler fails at offset %d: %w", offset, f.Err)
	}
}

// isFailingLocked reports whether the record of the last noted failure is still unhandled.
func (p *partition) isFailingLocked() bool {
	p.positionLocked()
	switch f := &p.watched.failure; {
	case f.Err == nil:
		return false
	case f.late:
		return !f.chain.IsFinished(f.number)
	case f.chain.IsHandled(f.number):
		return false
	case f.single && p.call != nil: // inside a wrapper, Each passes the record long before the position does
		next, _ := p.call.remaining()
		return next <= f.offset
	default:
		return true
	}
}

// isIdleLocked reports whether the partition is being fetched from a known offset, and has nothing queued.
func (p *partition) isIdleLocked() bool {
	return p.phase == open && !p.hasRecordsLocked() && p.fetch.IsFollowing() && p.gate.outOfRange == nil
}

// setStage records how far a partition is from its first fetch.
func (p *partition) setStage(stage blocked.Stage) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.watched.stage != blocked.Started {
		p.watched.stage = stage
		p.notify() // see drivenPartition.AwaitLease
	}
}
