package released

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// wrapped is a middleware that only adds context to an error.
func wrapped(next member.Handler) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		if err := next(ctx, records); err != nil {
			return fmt.Errorf("handling orders: %w", err)
		}
		return nil
	}
}

// withTimeout is a middleware that limits the duration of a call.
func withTimeout(d time.Duration, next member.Handler) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		ctx, cancel := context.WithTimeout(ctx, d)
		defer cancel()
		return next(ctx, records)
	}
}

// decode stands for a step that does not finish its records.
var decode = member.Each(func(context.Context, *kgo.Record) error { return nil })

func TestWrapperKeepsUpAtNinetyPercentLoad(t *testing.T) {
	run(t, 1, func(w *world) {
		w.start(member.Config{}, wrapped(w.saveEach(10*time.Millisecond)))
		w.traffic(90, time.Minute)
		w.wantAllSavedAfter(2 * time.Second)
	})
}

func TestWrapperCommitsDuringABacklog(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(1000)
		w.start(member.Config{}, wrapped(w.saveEach(100*time.Millisecond)))
		time.Sleep(10 * time.Second)
		w.wantAtMost("lag", w.lag(), 920)
		time.Sleep(2 * time.Second)
		w.wantAtMost("lag 2 s later", w.lag(), 900)
	})
}

func TestWrapperWithATimeoutClearsABacklog(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(1000)
		w.start(member.Config{Attempts: 1}, withTimeout(time.Second, w.saveEach(10*time.Millisecond)))
		w.wantAllSavedAfter(12 * time.Second)
	})
}

func TestWrapperThatReturnsTheErrorOfEachRepeatsTheEarlierRecordsOnce(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		w.start(member.Config{OnFailure: member.DeadLetterPermanent}, wrapped(w.saveEach(time.Millisecond, 50)))
		time.Sleep(3 * time.Second)
		w.want(outcome{committed: 100, saved: 99, maxRepeats: 50, dead: []int{50}})
	})
}

func TestWrapperThatReplacesTheErrorRepeatsEarlierRecordsOnce(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		each := w.saveEach(time.Millisecond, 50)
		w.start(member.Config{OnFailure: always(member.DeadLetter)}, func(ctx context.Context, records []*kgo.Record) error {
			if each(ctx, records) != nil {
				return errors.New("the batch failed")
			}
			return nil
		})
		time.Sleep(10 * time.Second)
		w.want(outcome{committed: 100, saved: 99, maxRepeats: 50, dead: []int{50}})
	})
}

func TestWrapperThatFailsAfterEachLosesNothing(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		down := outage(5 * time.Second)
		w.start(member.Config{}, func(ctx context.Context, records []*kgo.Record) error {
			if err := decode(ctx, records); err != nil {
				return err
			}
			if contains(records, 50) && down() {
				time.Sleep(10 * time.Second)
				return errDown
			}
			return w.save(ctx, time.Millisecond, records...)
		})
		time.Sleep(5 * time.Second)
		w.wantAtMost("committed records", w.committed(), len(w.saved()))
		w.wantAllSavedAfter(10 * time.Second)
	})
}

func TestWrapperThatFiltersDeadLettersOnlyTheBadRecord(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		each := w.saveEach(time.Millisecond, 50)
		w.start(member.Config{OnFailure: member.DeadLetterPermanent}, func(ctx context.Context, records []*kgo.Record) error {
			even := slices.DeleteFunc(records, func(r *kgo.Record) bool { return id(r)%2 == 1 })
			return each(ctx, even)
		})
		time.Sleep(5 * time.Second)
		w.want(outcome{committed: 100, saved: 49, maxRepeats: 100, dead: []int{50}})
	})
}

func TestWrapperThatHidesACancellationLosesNothing(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(10)
		each := w.saveEach(time.Hour)
		m := w.start(member.Config{}, func(ctx context.Context, records []*kgo.Record) error {
			_ = each(ctx, records)
			return nil
		})
		time.Sleep(time.Second)
		w.stopWithin(16*time.Second, m, nil)
		w.want(outcome{})
	})
}
