package released

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// withCheckpoint is a middleware that takes d after each call.
func (w *world) withCheckpoint(d time.Duration, next member.Handler) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		if err := next(ctx, records); err != nil {
			return err
		}
		return w.save(ctx, d)
	}
}

func TestWrapperCostDoesNotMakeAPartitionHandlerFallBehind(t *testing.T) {
	slowtest.SkipIfShort(t)
	run(t, 1, func(w *world) {
		w.startPartitions(member.Config{}, w.withCheckpoint(500*time.Millisecond, w.saveEach(10*time.Millisecond)))
		w.traffic(70, 2*time.Minute)
		w.wantAllSavedAfter(6 * time.Second)
	})
}

func TestWrapperCostAddsATenthToABacklog(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(6000) // a minute of work
		w.start(member.Config{}, w.withCheckpoint(200*time.Millisecond, w.saveEach(10*time.Millisecond)))
		w.wantAllSavedAfter(69 * time.Second)
	})
}

// Calls of 2 s hold 150 records. A single timeout would stop the member.
func TestWrapperCostGrowsCallsToHalfOfTheWrappersTimeout(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(3000)
		handle := withTimeout(4*time.Second, w.withCheckpoint(500*time.Millisecond, w.saveEach(10*time.Millisecond)))
		w.start(member.Config{Attempts: 1}, func(ctx context.Context, records []*kgo.Record) error {
			w.wantAtMost("batch size", len(records), 150)
			return handle(ctx, records)
		})
		w.wantAllSavedAfter(44 * time.Second)
	})
}

// Half of the timeout would leave Each only 100 ms.
func TestWrapperCostNeverLeavesEachLessThanHalfASecond(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(1000)
		handle := w.withCheckpoint(500*time.Millisecond, w.saveEach(10*time.Millisecond))
		w.start(member.Config{Attempts: 1}, withTimeout(1200*time.Millisecond, handle))
		w.wantAllSavedAfter(23 * time.Second)
	})
}

func TestWrapperCostKeepsCallsWithinHalfOfDrainTimeout(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(1000)
		handle := w.withCheckpoint(3*time.Second, w.saveEach(100*time.Millisecond))
		m := w.start(member.Config{}, func(ctx context.Context, records []*kgo.Record) error {
			w.wantAtMost("batch size", len(records), 45)
			return handle(ctx, records)
		})
		time.Sleep(time.Minute)
		w.stopWithin(8*time.Second, m, nil)
		w.wantEqual("committed records", w.committed(), len(w.saved()))
	})
}

func TestWrapperCostPerRecordCausesNoStall(t *testing.T) {
	run(t, 1, func(w *world) {
		const perRecord = 10 * time.Millisecond
		w.produce(3000)
		w.start(member.Config{StallTimeout: 3 * time.Second, OnStall: member.StallLeave}, func(ctx context.Context, records []*kgo.Record) error {
			return w.withCheckpoint(time.Duration(len(records))*perRecord, w.saveEach(perRecord))(ctx, records)
		})
		w.wantAllSavedAfter(65 * time.Second)
	})
}

// Every other thousand records take four times as long.
func TestWrapperCostBlamesNoRecordForASlowdown(t *testing.T) {
	slowtest.SkipIfShort(t)
	run(t, 1, func(w *world) {
		w.produce(10_000)
		each := member.Each(func(ctx context.Context, r *kgo.Record) error {
			if id(r)/1000%2 == 1 {
				return w.save(ctx, 40*time.Millisecond, r)
			}
			return w.save(ctx, 10*time.Millisecond, r)
		})
		cfg := member.Config{Attempts: 1, OnFailure: always(member.DeadLetter)}
		w.start(cfg, withTimeout(10*time.Second, w.withCheckpoint(500*time.Millisecond, each)))
		time.Sleep(6 * time.Minute)
		w.want(outcome{committed: 10_000, saved: 10_000, maxRepeats: 500})
	})
}

// The wrapper refreshes a summary for each tenant in the call. Short calls would handle 33 records per second.
func TestWrapperCostPerTenantKeepsUp(t *testing.T) {
	slowtest.SkipIfShort(t)
	run(t, 1, func(w *world) {
		w.start(member.Config{}, func(ctx context.Context, records []*kgo.Record) error {
			tenants := min(len(records), 20)
			return w.withCheckpoint(time.Duration(tenants)*50*time.Millisecond, w.saveEach(10*time.Millisecond))(ctx, records)
		})
		w.traffic(60, 2*time.Minute)
		w.wantAllSavedAfter(8 * time.Second)
	})
}

// Calls of a quarter of the timeout could not keep up with either.
func TestWrapperCostKeepsUpNearItsTimeout(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, c := range map[string]struct {
		perTenant time.Duration
		tenants   int
		hangs     bool
	}{
		"a cost per tenant": {perTenant: 100 * time.Millisecond, tenants: 20},
		"one write hangs":   {perTenant: 2 * time.Second, tenants: 1, hangs: true},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				hangs := c.hangs
				each := member.Each(func(ctx context.Context, r *kgo.Record) error {
					if id(r) == 1000 && hangs {
						hangs = false
						return w.save(ctx, time.Minute, r)
					}
					return w.save(ctx, 10*time.Millisecond, r)
				})
				w.start(member.Config{}, withTimeout(10*time.Second, func(ctx context.Context, records []*kgo.Record) error {
					cost := time.Duration(min(len(records), c.tenants)) * c.perTenant
					return w.withCheckpoint(cost, each)(ctx, records)
				}))
				w.traffic(50, 10*time.Minute)
				w.wantAtMost("lag", w.lag(), 500)
			})
		})
	}
}

// The wrapper uploads one file per call in the background, so the member sees no cost. Calls of 64 records would
// make over a hundred files.
func TestWrapperWithBatchWaitGetsFullCalls(t *testing.T) {
	run(t, 1, func(w *world) {
		encode := member.Each(func(ctx context.Context, _ *kgo.Record) error { return w.save(ctx, 100*time.Microsecond) })
		var files counter
		w.start(member.Config{BatchWait: time.Second, MaxBatch: 1000}, inSequence(encode, func(ctx context.Context, records []*kgo.Record) error {
			files.add()
			ack := member.Defer(ctx)
			go func() { ack.Done(w.save(ack.Context(), 50*time.Millisecond, records...)) }()
			return nil
		}))
		w.traffic(500, 20*time.Second)
		w.wantAllSavedAfter(5 * time.Second)
		w.wantAtMost("files", files.get(), 25)
	})
}
