package consume

import (
	"context"
	"log/slog"
	"sync"

	"github.com/groupkit/groupkit/member/internal/callstate"
)

// The warnings about handlers that may lose or repeat records. Each says what happened to them, and the remedy.
const (
	interruptedNilCounted = "records may be lost: a handler returned nil after Interrupted had returned true, so its records count as handled, including any that it skipped; " +
		interruptedNilRemedy
	interruptedNilIgnored = "a handler returned nil after Interrupted had returned true, so the member did not commit its unmarked records, and redelivers them unless Seek was called; " +
		interruptedNilRemedy + "; if you finish anyway, call Progress for the records that succeeded"
	interruptedNilRemedy = "to stop early, return ErrInterrupted instead of nil or ctx.Err(), which is usually still nil"

	canceledNilWarning = "a canceled handler returned nil, which commits all its records; if it stopped early, return ctx.Err(), and shut down with RunUntil; " +
		"to keep finished work, use Each, or call Progress only for records that succeeded"
	expiredNilWarning = "the lease expired during a handler call that then returned nil, so its unmarked records are redelivered; a longer DrainTimeout does not help: " +
		"use Each, lower MaxBatch, call Progress only for records that succeeded, or raise the session timeout"
	lateMarksWarning = "records may be lost: a handler marked records with Progress after it was canceled, and they count as handled even if they failed; " +
		"use Each and return its errors, or mark only records that succeeded"
)

// mistakeWarnings limits each warning to once per member.
type mistakeWarnings struct {
	countedNil  sync.Once
	ignoredNil  sync.Once // separate, so that it cannot hide a later loss
	canceledNil sync.Once
	expiredNil  sync.Once
	lateMarks   sync.Once
}

// A doubtfulNil is a nil from the handler, or from the function of Each, that may not mean success.
type doubtfulNil struct {
	marked      int  // records, at that time
	interrupted bool // member.Interrupted had returned true
	expired     bool // the lease had expired
}

// noteNil is called when the handler, or the function of Each, has returned nil.
func (c *call) noteNil() {
	interrupted := c.SawInterruption()
	expired := c.Cancellation() == callstate.Expired && c.DistrustsNil() && c.Sink.Load() == nil
	isDoubtful := interrupted || expired
	if isDoubtful && c.HasUnmarked() {
		c.doubtfulNil.CompareAndSwap(nil, &doubtfulNil{marked: int(c.Handled.Load()), interrupted: interrupted, expired: expired})
	}
}

// warnOfMistakes is called when a handler call has settled.
func (c *call) warnOfMistakes(result attemptResult) {
	c.warnOfDoubtfulNil(result)
	c.warnOfLateMarks()
	if result.err == nil {
		c.warnOfCanceledNil(result)
	}
}

func (c *call) warnOfDoubtfulNil(result attemptResult) {
	doubtful := c.doubtfulNil.Load()
	if doubtful == nil {
		return
	}
	once := &c.run.consumer.mistakes
	accepted := result.handled - doubtful.marked
	counted := accepted > 0 && !c.isRewound() && !c.executor.wasMoved()
	unmarked := slog.Int("records", len(c.Records)-doubtful.marked)
	if doubtful.interrupted && counted {
		c.warn(&once.countedNil, interruptedNilCounted, slog.Int("records", accepted))
	} else if doubtful.interrupted {
		c.warn(&once.ignoredNil, interruptedNilIgnored, unmarked)
	}
	if doubtful.expired {
		c.warn(&once.expiredNil, expiredNilWarning, unmarked)
	}
}

// warnOfLateMarks allows one mark, with which a correct handler reports how far it got.
func (c *call) warnOfLateMarks() {
	marks := c.LateMarks.Load()
	if marks > 1 && c.Style.UserFinishesRecords() && !c.isRewound() {
		c.warn(&c.run.consumer.mistakes.lateMarks, lateMarksWarning, slog.Int64("marks", marks))
	}
}

// warnOfCanceledNil reports that the nil of canceled calls has finished several records of a partition.
func (c *call) warnOfCanceledNil(result attemptResult) {
	trustsNil := c.Context.Err() != nil && !c.IsPreempted()
	if !trustsNil || result.interrupted || !c.Style.UserFinishesRecords() {
		return
	}
	unmarked := int64(result.handled) - c.Handled.Load()
	if c.run.cfg.ByKey && c.Style.MarksEachRecord() { // Each has marked the record only because of that nil
		unmarked = 1
	}
	records := c.partition.canceledNils.Add(unmarked)
	if records > 1 {
		c.warn(&c.run.consumer.mistakes.canceledNil, canceledNilWarning, slog.Int64("records", records), slog.Any("err", context.Cause(c)))
	}
}

// isRewound reports whether the partition restarts from its commit, whatever the call has returned or marked.
func (c *call) isRewound() bool { return c.IsPreempted() && c.Style.RewindsWhenPreempted() }

func (c *call) warn(once *sync.Once, message string, details ...slog.Attr) {
	once.Do(func() { c.run.cfg.Events.Warn(message, append(c.logAttrs(), details...)...) })
}

// logAttrs identifies the call's records, so that the user can replay them.
func (c *call) logAttrs() []slog.Attr {
	p := c.partition
	p.mu.Lock()
	defer p.mu.Unlock()
	attrs := []slog.Attr{slog.String("topic", p.id.Topic), slog.Int("partition", int(p.id.Partition))}
	if c.executor.call != c { // its records may be reused
		return attrs
	}
	first, last := c.Records[0], c.Records[len(c.Records)-1]
	return append(attrs, slog.Int64("firstOffset", first.Offset), slog.Int64("lastOffset", last.Offset))
}
