package released

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// inBackground returns an Each that defers every record to a goroutine.
func inBackground(work func(context.Context, *kgo.Record) error) member.Handler {
	return member.Each(func(ctx context.Context, r *kgo.Record) error {
		ack := member.Defer(ctx)
		go func() { ack.Done(work(ack.Context(), r)) }()
		return nil
	})
}

func TestDeferHoldsBackTheCommitButNotLaterRecords(t *testing.T) {
	run(t, 1, func(w *world) {
		w.start(member.Config{}, inBackground(func(ctx context.Context, r *kgo.Record) error {
			if id(r) == 15 {
				return w.save(ctx, 15*time.Second, r)
			}
			return w.save(ctx, time.Millisecond, r)
		}))
		w.traffic(10, 10*time.Second)
		w.want(outcome{committed: 15, saved: 99})
		w.wantAllSavedAfter(10 * time.Second)
	})
}

func TestDeferErrorFailsOnlyItsRecord(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(20)
		w.start(member.Config{OnFailure: member.DeadLetterPermanent}, inBackground(func(ctx context.Context, r *kgo.Record) error {
			if id(r) == 10 {
				return errInvalid
			}
			return w.save(ctx, 100*time.Millisecond, r)
		}))
		time.Sleep(5 * time.Second)
		w.want(outcome{committed: 20, saved: 19, dead: []int{10}})
	})
}

func TestDeferredWorkMayFinishAtShutdown(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(20)
		m := w.start(member.Config{}, inBackground(func(ctx context.Context, r *kgo.Record) error {
			return w.save(ctx, 10*time.Second, r)
		}))
		time.Sleep(5 * time.Second)
		w.stopWithin(6*time.Second, m, nil)
		w.want(outcome{committed: 20, saved: 20})
	})
}

func TestDeferredWorkThatIsOverdueIsReportedButStaysValid(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(5)
		cfg := member.Config{StallTimeout: 5 * time.Second, OnStall: member.StallLeave}
		m := w.start(cfg, inBackground(func(ctx context.Context, r *kgo.Record) error {
			return w.save(ctx, 30*time.Second, r)
		}))
		time.Sleep(20 * time.Second)
		w.wantUnready(m, member.HealthStalled)
		w.wantAllSavedAfter(15 * time.Second)
		w.wantReady(m)
	})
}
