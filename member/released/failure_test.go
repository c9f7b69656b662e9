package released

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// failAt returns an Each that saves all records but one, on which it fails with err. It counts those failures.
func (w *world) failAt(bad int, err error, failures *counter) member.Handler {
	return member.Each(func(ctx context.Context, r *kgo.Record) error {
		if id(r) == bad {
			failures.add()
			return err
		}
		return w.save(ctx, time.Millisecond, r)
	})
}

func TestFailureStopsTheMemberAfterFiveAttemptsByDefault(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		var attempts counter
		m := w.kafka.Start(member.Config{Group: "g", Topics: []string{"in"}}, w.failAt(50, errDown, &attempts))
		time.Sleep(3 * time.Second)
		w.wantUnready(m, member.HealthClosed)
		w.wantError(m.Stop(), errDown)
		w.want(outcome{committed: 50, saved: 50})
		w.wantEqual("attempts", attempts.get(), 5)
	})
}

func TestFailureSkipDropsOnlyTheBadRecord(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		var attempts counter
		w.start(member.Config{Attempts: 3, OnFailure: always(member.Skip)}, w.failAt(50, errDown, &attempts))
		time.Sleep(3 * time.Second)
		w.want(outcome{committed: 100, saved: 99})
		w.wantEqual("attempts", attempts.get(), 3)
	})
}

func TestFailureThatIsPermanentIsNotRetried(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		var attempts counter
		cfg := member.Config{Attempts: 5, RetryDelays: []time.Duration{time.Minute}, OnFailure: member.DeadLetterPermanent}
		w.start(cfg, w.failAt(50, errInvalid, &attempts))
		time.Sleep(10 * time.Second)
		w.want(outcome{committed: 100, saved: 99, dead: []int{50}})
		w.wantEqual("attempts", attempts.get(), 1)
	})
}

func TestFailureByPanicCountsAsAnError(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		w.start(member.Config{OnFailure: always(member.DeadLetter)}, member.Each(func(ctx context.Context, r *kgo.Record) error {
			if id(r) == 50 {
				panic("a bug")
			}
			return w.save(ctx, time.Millisecond, r)
		}))
		time.Sleep(5 * time.Second)
		w.want(outcome{committed: 100, saved: 99, dead: []int{50}})
	})
}

func TestFailureDuringAnOutageBacksOffAndDiscardsNothing(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		down := outage(2 * time.Minute)
		var failures counter
		w.start(member.Config{OnFailure: member.DeadLetterPermanent}, func(ctx context.Context, records []*kgo.Record) error {
			if down() {
				failures.add()
				return errDown
			}
			return w.save(ctx, time.Millisecond, records...)
		})
		w.wantAllSavedAfter(2*time.Minute + 15*time.Second)
		w.wantAtMost("failed calls", failures.get(), 25)
	})
}

func TestFailureOfABatchNeedsOneDecisionAndDiscardsOnlyBadRecords(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		var calls, decisions counter
		cfg := member.Config{OnFailure: func(context.Context, member.Failure) member.Decision {
			decisions.add()
			return member.DeadLetter
		}}
		w.start(cfg, func(ctx context.Context, records []*kgo.Record) error {
			calls.add()
			if contains(records, 30) || contains(records, 70) {
				return errors.New("a constraint is violated")
			}
			return w.save(ctx, time.Millisecond, records...)
		})
		time.Sleep(15 * time.Second)
		w.want(outcome{committed: 100, saved: 98, dead: []int{30, 70}})
		w.wantInOrder(w.partitions)
		w.wantEqual("decisions", decisions.get(), 1)
		w.wantAtMost("calls", calls.get(), 45)
	})
}

func TestFailureOfABatchFollowedByAnOutageDiscardsNoGoodRecord(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		var down func() bool
		w.start(member.Config{OnFailure: member.DeadLetterPermanent}, func(ctx context.Context, records []*kgo.Record) error {
			if down != nil && down() {
				return errDown
			}
			if !contains(records, 50) {
				return w.save(ctx, time.Millisecond, records...)
			}
			if down == nil {
				down = outage(30 * time.Second)
			}
			return errInvalid
		})
		time.Sleep(45 * time.Second)
		w.want(outcome{committed: 100, saved: 99, dead: []int{50}})
	})
}

func TestFailureStopPartitionLetsTheOthersContinueUntilResume(t *testing.T) {
	run(t, 2, func(w *world) {
		w.produce(100)
		down := outage(5 * time.Second)
		m := w.start(member.Config{OnFailure: always(member.StopPartition)}, member.Each(func(ctx context.Context, r *kgo.Record) error {
			if r.Partition == 0 && down() {
				return errDown
			}
			return w.save(ctx, time.Millisecond, r)
		}))
		time.Sleep(20 * time.Second)
		w.want(outcome{committed: 50, saved: 50})
		w.wantUnready(m, member.HealthStalled)

		m.Resume("in", 0)
		w.wantAllSavedAfter(3 * time.Second)
		w.wantReady(m)
	})
}

func TestFailureWaitsInARetryTopicWithoutBlockingItsPartition(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		var attempts counter
		cfg := member.Config{RetryDelays: []time.Duration{30 * time.Second}, OnFailure: always(member.DeadLetter)}
		w.start(cfg, w.failAt(50, errDown, &attempts))
		time.Sleep(25 * time.Second)
		w.want(outcome{committed: 100, saved: 99})

		time.Sleep(20 * time.Second)
		w.want(outcome{committed: 100, saved: 99, dead: []int{50}})
		w.wantEqual("attempts", attempts.get(), 2)
	})
}

func TestFailureToDeadLetterKeepsTheRecord(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		w.wantError(w.kafka.Fake().DeleteTopic("dead"), nil)
		m := w.start(member.Config{OnFailure: member.DeadLetterPermanent}, w.saveEach(time.Millisecond, 50))
		time.Sleep(2 * time.Minute)
		w.want(outcome{committed: 50, saved: 50})
		w.wantUnready(m, member.HealthStalled)
	})
}

func TestFailureIsDeadLetteredOrRetriedIfOnlyDeadLetterTopicIsSet(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		down, save := outage(time.Minute), w.saveEach(time.Millisecond, 50)
		w.start(member.Config{}, singly(func(ctx context.Context, records []*kgo.Record) error {
			if down() {
				return errDown
			}
			return save(ctx, records)
		}))
		time.Sleep(2 * time.Minute)
		w.want(outcome{committed: 100, saved: 99, dead: []int{50}})
	})
}
