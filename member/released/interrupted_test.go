package released

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/member/transact"
)

// stopsWithContextError returns a loop that takes 100 ms per record. During a drain, its error is nil.
func (w *world) stopsWithContextError(progress func(context.Context, int)) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		for i, r := range records {
			time.Sleep(100 * time.Millisecond)
			if member.Interrupted(ctx) {
				return ctx.Err()
			}
			if err := w.save(ctx, 0, r); err != nil {
				return err
			}
			progress(ctx, i+1)
		}
		return nil
	}
}

func noProgress(context.Context, int) {}

func singly(handle member.Handler) member.Handler {
	return member.Each(func(ctx context.Context, r *kgo.Record) error { return handle(ctx, []*kgo.Record{r}) })
}

func TestInterruptedHandlerThatReturnsNilLosesNoRecord(t *testing.T) {
	slowtest.SkipIfShort(t)
	marking := func(w *world) member.Handler { return w.stopsWithContextError(member.Progress) }
	plain := func(w *world) member.Handler { return w.stopsWithContextError(noProgress) }
	each := func(w *world) member.Handler { return singly(plain(w)) }
	for name, c := range map[string]struct {
		handler    func(*world) member.Handler
		order      member.Order
		maxRepeats int
	}{
		"Progress":    {handler: marking},
		"no Progress": {handler: plain, maxRepeats: 100},
		"Each":        {handler: each},
		"ByKey":       {handler: each, order: member.ByKey, maxRepeats: keys},
	} {
		for _, event := range []string{"shutdown", "pause and shutdown", "revocation"} {
			t.Run(name+","+event, func(t *testing.T) {
				run(t, 1, func(w *world) {
					w.produce(600)
					eager := []member.Protocol{{Assignor: assign.Range()}} // revokes the only partition
					cfg := member.Config{Attempts: 1, Order: c.order, HooksConfig: member.HooksConfig{Protocols: eager}}
					first := w.start(cfg, c.handler(w))
					time.Sleep(1050 * time.Millisecond)
					if event == "pause and shutdown" {
						first.PauseAll()
					}
					if event != "revocation" {
						w.stopWithin(time.Second, first, nil)
					}
					w.start(cfg, c.handler(w)).WaitCommitted()
					w.stopWithin(time.Second, first, nil)
					w.want(outcome{committed: 600, saved: 600, maxRepeats: c.maxRepeats})
				})
			})
		}
	}
}

func awaitInterruption(ctx context.Context) {
	for !member.Interrupted(ctx) {
		time.Sleep(100 * time.Millisecond)
	}
}

// finishAnyway saves its records once Interrupted has returned true.
func (w *world) finishAnyway(ctx context.Context, records []*kgo.Record) error {
	awaitInterruption(ctx)
	return w.save(context.Background(), time.Millisecond, records...)
}

func TestInterruptedHandlerThatFinishesAnywayInAShutdown(t *testing.T) {
	cfg := member.Config{BatchWait: time.Second} // so that one call gets all records
	late := func(next member.Handler) member.Handler {
		return func(ctx context.Context, records []*kgo.Record) error {
			awaitInterruption(ctx)
			return next(ctx, records)
		}
	}
	all := outcome{committed: 10, saved: 10}
	for name, c := range map[string]struct {
		start func(*world) *membertest.Member
		want  outcome
	}{
		"batch":    {func(w *world) *membertest.Member { return w.start(cfg, w.finishAnyway) }, outcome{saved: 10}},
		"Each":     {func(w *world) *membertest.Member { return w.start(cfg, singly(w.finishAnyway)) }, outcome{saved: 1}},
		"stateful": {func(w *world) *membertest.Member { return w.startPartitions(cfg, w.finishAnyway) }, outcome{saved: 10}},
		"wrapped Each": {func(w *world) *membertest.Member {
			return w.start(cfg, late(w.saveEach(time.Millisecond)))
		}, outcome{saved: 1}},
		"Progress": {func(w *world) *membertest.Member {
			return w.start(cfg, func(ctx context.Context, records []*kgo.Record) error {
				if err := w.finishAnyway(ctx, records); err != nil {
					return err
				}
				member.Progress(ctx, len(records))
				return nil
			})
		}, all},
		"Sink": {func(w *world) *membertest.Member {
			write := func(ctx context.Context, records []*kgo.Record) error { return w.save(ctx, time.Second, records...) }
			return w.start(cfg, late(member.Sink(member.SinkConfig{}, write)))
		}, outcome{}},
		"transact": {func(w *world) *membertest.Member {
			return w.kafka.StartFunc(subscribed(cfg), func(ctx context.Context, m *member.Member) error {
				return transact.Run(ctx, m, func(ctx context.Context, r *kgo.Record) ([]*kgo.Record, error) {
					awaitInterruption(ctx)
					return []*kgo.Record{output(r)}, nil
				})
			})
		}, outcome{}},
		"canceled Run": {func(w *world) *membertest.Member {
			return w.kafka.StartFunc(subscribed(cfg), func(ctx context.Context, m *member.Member) error {
				defer m.Close(context.Background())
				return m.Run(ctx, w.finishAnyway)
			})
		}, outcome{saved: 10}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(10)
				m := c.start(w)
				time.Sleep(5050 * time.Millisecond)
				w.want(outcome{})
				w.stopWithin(10*time.Second, m, nil)
				w.want(c.want)
			})
		})
	}
}

func TestInterruptedHandlerThatPausesItselfAdvancesWithProgress(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(50)
		w.startWith(member.Config{MaxBatch: 10}, func(m *member.Member) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error {
				m.PauseAll()
				time.AfterFunc(time.Second, m.ResumeAll)
				if err := w.finishAnyway(ctx, records); err != nil {
					return err
				}
				member.Progress(ctx, len(records))
				return nil
			}
		})
		w.wantAllSavedAfter(10 * time.Second)
	})
}

func TestInterruptedHandlerThatReturnsNilInAPauseLosesNoRecord(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		m := w.start(member.Config{}, w.stopsWithContextError(noProgress))
		time.Sleep(5050 * time.Millisecond)
		m.PauseAll()
		time.Sleep(time.Second)
		m.ResumeAll()
		m.WaitCommitted()
		w.want(outcome{committed: 100, saved: 100, maxRepeats: 50})
	})
}

func TestInterruptedPartitionHandlerThatReturnsNilLosesNoRecord(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		m := w.startPartitions(member.Config{}, w.stopsWithContextError(noProgress))
		time.Sleep(5050 * time.Millisecond)
		w.stopWithin(time.Second, m, nil)
		w.finishInput(50)
	})
}

func TestInterruptedTransformThatReturnsNilLosesNoRecord(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		start := func() *membertest.Member {
			return w.kafka.StartFunc(subscribed(member.Config{}), func(ctx context.Context, m *member.Member) error {
				return transact.Run(ctx, m, func(ctx context.Context, r *kgo.Record) ([]*kgo.Record, error) {
					time.Sleep(300 * time.Millisecond)
					if member.Interrupted(ctx) {
						return nil, ctx.Err()
					}
					return []*kgo.Record{output(r)}, nil
				})
			})
		}
		first := start()
		time.Sleep(5 * time.Second)
		w.stopWithin(time.Second, first, nil)
		start()
		time.Sleep(time.Minute)
		w.want(outcome{committed: 100, forwarded: 100})
	})
}

func TestInterruptedByAContextOfItsOwnUsesNoAttempt(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(1)
		slow := outage(10 * time.Second)
		w.start(member.Config{Attempts: 1, OnFailure: always(member.Skip)}, func(ctx context.Context, records []*kgo.Record) error {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			if slow() {
				time.Sleep(2 * time.Second)
			}
			if member.Interrupted(ctx) {
				return nil
			}
			return w.save(ctx, 0, records...)
		})
		w.wantAllSavedAfter(30 * time.Second)
	})
}
