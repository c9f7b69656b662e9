package consume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/retry"
)

// What a lane is waiting for, as the watchdog and the progress rule report it.
var (
	errRetryPending      = errors.New("still waiting for the brokers to acknowledge a write to a retry topic")
	errDeadLetterPending = errors.New("still waiting for the brokers to acknowledge a write to the dead-letter topic")
)

// hasRetryTopic reports whether one of the failed records goes to a retry topic.
func (r *Run) hasRetryTopic(f *failure) bool {
	if len(f.Records) == 1 && isPermanent(f.Err) {
		return false
	}
	return slices.ContainsFunc(f.Records, func(record *kgo.Record) bool {
		_, ok := r.cfg.Retry.Next(record)
		return ok
	})
}

// writeRetry writes one failed record to its retry topic. If that fails, written is false and f.Err says
// why. ok is false if the partition was revoked or the run ended first.
func (r *Run) writeRetry(l *lane, f *failure) (written, ok bool) {
	defer l.setUnwritten(nil)
	l.setUnwritten(errRetryPending)
	topic, _ := r.cfg.Retry.Next(f.Records[0])
	for attempt := 1; ; attempt++ {
		if err := r.cfg.Writer.Problem(topic.Name); err != nil { // trying anyway would block the partition for minutes
			f.Err = fmt.Errorf("%w: %w; handler error: %w", retry.ErrRetryTopic, err, f.Err)
			return false, true
		}
		err := r.write(l, f, func(ctx context.Context, w retry.Write) error { return r.cfg.Writer.Retry(ctx, w, topic) })
		if err == nil || errors.Is(err, retry.ErrInterrupted) {
			return err == nil, err == nil
		}

		l.setUnwritten(fmt.Errorf("%w by topic %q; %s: %w", errRetryPending, topic.Name, retry.Advice(err), err))
		err = fmt.Errorf("%w by retry topic %q; %s: %w", retry.ErrRetryTopic, topic.Name, retry.Advice(err), err)
		r.consumer.emit(f.event(events.HandlerFailed, attempt, err))
		if attempt >= r.cfg.WriteAttempts || retry.IsInvalidRecord(err) {
			f.Err = fmt.Errorf("%w; handler error: %w", err, f.Err)
			return false, true
		}
		if !r.sleep(l, r.cfg.Backoff(attempt)) {
			return false, false
		}
	}
}

// writeDeadLetters writes failed records to the dead-letter topic. Whenever that uses up its attempts, it
// calls OnFailure with a new failure. It returns the last decision and failure; DeadLetter means that the
// records are written. ok is false if the partition was revoked or the run ended first.
func (r *Run) writeDeadLetters(l *lane, original *failure) (_ Decision, f *failure, ok bool) {
	defer l.setUnwritten(nil)
	l.setUnwritten(errDeadLetterPending)
	topic, attempt := r.cfg.Retry.DeadLetterTopic, 0
	for {
		f = new(*original)
		for f.Attempts = 0; f.Attempts < r.cfg.WriteAttempts; {
			if attempt > 0 && !r.sleep(l, r.cfg.Backoff(attempt)) {
				return DeadLetter, f, false
			}
			attempt++
			f.Attempts++
			err := r.write(l, f, func(ctx context.Context, w retry.Write) error {
				return r.cfg.Writer.DeadLetter(ctx, w, original.Attempts, r.cfg.Attempts)
			})
			if err == nil || errors.Is(err, retry.ErrInterrupted) {
				return DeadLetter, f, err == nil
			}

			l.setUnwritten(fmt.Errorf("%w by topic %q; %s: %w", errDeadLetterPending, topic, retry.Advice(err), err))
			err = fmt.Errorf("%w by topic %q; %s: %w", retry.ErrDeadLetter, topic, retry.Advice(err), err)
			r.consumer.emit(f.event(events.HandlerFailed, attempt, err))
			if f.Attempts == r.cfg.WriteAttempts || retry.IsInvalidRecord(err) {
				f.Err = fmt.Errorf("%w; handler error: %w", err, original.Err)
				break
			}
		}
		if decision, ok := r.askOnFailure(l, f); !ok || decision != DeadLetter {
			return decision, f, ok
		}
	}
}

// write makes one write attempt in a Concurrency slot.
func (r *Run) write(l *lane, f *failure, write func(context.Context, retry.Write) error) error {
	c := r.beginCall(l, f.Records, memberCall)
	if c == nil {
		return retry.ErrInterrupted
	}
	defer r.endCall(c)
	return write(&callstate.Untracked{Context: c}, retry.Write{
		Source: l.of.id, Cause: f.Err,
		Records: func(ctx context.Context) []*kgo.Record {
			_, loan := f.span.Lend(ctx, f.Records)
			return loan.Records()
		},
		Sleep: func(d time.Duration) bool { return r.sleep(l, d) },
	})
}
