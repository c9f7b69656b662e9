package consume_test

import (
	"context"
	"errors"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// expired returns a context like ctx whose deadline has passed.
func expired(ctx context.Context) context.Context {
	ctx, cancel := context.WithTimeout(ctx, 0)
	cancel()
	return ctx
}

// A clientWrite produces r with the member's client. Only late has the deadline that ctx lacks.
type clientWrite func(ctx, late context.Context, client *kgo.Client, r *kgo.Record)

// reportedWrites are those whose failure arrives while the handler is running.
var reportedWrites = map[string]clientWrite{
	"ProduceSync": func(_, late context.Context, client *kgo.Client, r *kgo.Record) { client.ProduceSync(late, r) },
	"Produce": func(_, late context.Context, client *kgo.Client, r *kgo.Record) {
		client.Produce(late, r, nil)
		time.Sleep(time.Millisecond)
	},
	"a record with a context of its own": func(ctx, late context.Context, client *kgo.Client, r *kgo.Record) {
		r.Context = ctx
		client.ProduceSync(late, r)
	},
	"two records": func(_, late context.Context, client *kgo.Client, r *kgo.Record) {
		client.ProduceSync(late, r, &kgo.Record{Topic: r.Topic, Value: r.Value})
	},
}

// handlerStyles turn a function for one record into a handler.
var handlerStyles = map[string]func(func(context.Context, *kgo.Record) error) member.Handler{
	"Each":         member.Each,
	"wrapped Each": func(one func(context.Context, *kgo.Record) error) member.Handler { return wrap(member.Each(one)) },
	"ByKey":        member.Each,
	"batch": func(one func(context.Context, *kgo.Record) error) member.Handler {
		return func(ctx context.Context, records []*kgo.Record) (err error) {
			for _, r := range records {
				err = errors.Join(err, one(ctx, r))
			}
			return err
		}
	},
}

func outputFor(r *kgo.Record) *kgo.Record {
	return &kgo.Record{Topic: "out", Value: []byte{byte(r.Offset)}}
}

// runLate forwards three records, and skips one after two attempts. The first deliveries of offset 1 are late.
func (w *world) runLate(style string, lateDeliveries int32, write clientWrite) *membertest.Member {
	cfg := skipping(member.Config{Attempts: 2})
	if style == "ByKey" {
		cfg.Order = member.ByKey
	}
	var deliveries atomic.Int32
	w.fill(3, 0)
	m := w.run(cfg, func(m *member.Member) member.Handler {
		return handlerStyles[style](func(ctx context.Context, r *kgo.Record) error {
			late := ctx
			if r.Offset == 1 && deliveries.Add(1) <= lateDeliveries {
				late = expired(ctx)
			}
			write(ctx, late, m.Client(), outputFor(r))
			return nil
		})
	})
	time.Sleep(10 * time.Second)
	return m
}

// wantOutput checks how many inputs are committed, and how many have output.
func (w *world) wantOutput(committed int64, written int) {
	w.t.Helper()
	distinct := make(map[string]bool)
	for _, r := range w.Records("out") {
		distinct[string(r.Value)] = true
	}
	if got := w.Committed("g", "in")[0]; got != committed || len(distinct) != written {
		w.t.Errorf("got the commit %d and output for %d records, want %d and %d", got, len(distinct), committed, written)
	}
}

func (w *world) wantEvents(m *membertest.Member, kind member.EventKind, want int) {
	w.t.Helper()
	if got := eventsOf(m, kind); len(got) != want {
		w.t.Errorf("got the %s events %v, want %d", kind, got, want)
	}
}

// wantOutputFailure wants the run to end, without a commit, because the output has failed.
func (w *world) wantOutputFailure(m *membertest.Member) {
	w.t.Helper()
	time.Sleep(5 * time.Minute)
	if err := m.Stop(); err == nil || !strings.Contains(err.Error(), "Untracked") {
		w.t.Errorf("got %v from the run, want a failure that names Untracked", err)
	}
	w.want(0)
}

func TestExpiredOutputFailsItsInput(t *testing.T) {
	slowtest.SkipIfShort(t)
	writes := maps.Clone(reportedWrites)
	// kgo reports failures in order, so a promise that sleeps delays the next one.
	writes["a failure after the call"] = func(ctx, late context.Context, client *kgo.Client, r *kgo.Record) {
		client.Produce(member.Untracked(ctx), &kgo.Record{}, func(*kgo.Record, error) { time.Sleep(100 * time.Millisecond) })
		client.Produce(late, r, nil)
	}
	for style := range handlerStyles {
		for name, write := range writes {
			t.Run(style+","+name, func(t *testing.T) {
				for lateDeliveries, skipped := range map[int32]int{1: 0, 100: 1} {
					inWorld(t, 0, func(t *testing.T, w *world) {
						m := w.runLate(style, lateDeliveries, write)
						w.wantOutput(3, 3-skipped)
						w.wantEvents(m, member.EventSkipped, skipped)
						w.wantEvents(m, member.EventProduceFailed, 0)
					})
				}
			})
		}
	}
}

func TestExpiredOutputWhoseErrorIsReturnedUsesAnAttempt(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		m := w.run(skipping(member.Config{Attempts: 1}), func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error {
				w.note(r)
				return m.Client().ProduceSync(expired(ctx), outputFor(r)).FirstErr()
			})
		})
		w.want(1, 0)
		w.wantEvents(m, member.EventSkipped, 1)
	})
}

func TestExpiredOutputWithNothingLeftToRedeliverIsReported(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		m := w.run(member.Config{}, func(m *member.Member) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error {
				member.Progress(ctx, len(records))
				m.Client().ProduceSync(expired(ctx), outputFor(records[0]))
				return nil
			}
		})
		w.want(1)
		w.wantEvents(m, member.EventProduceFailed, 1)
	})
}

// detachingHook replaces the deadline of each record with its own.
type detachingHook struct{ t *testing.T }

func (h detachingHook) OnProduceRecordBuffered(r *kgo.Record) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context), time.Minute)
	h.t.Cleanup(cancel)
	r.Context = ctx
}

func TestExpiredOutputIsRedeliveredIfAHookHidesItsDeadline(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		var wasLate atomic.Bool
		cfg := member.Config{Client: []kgo.Opt{kgo.WithHooks(detachingHook{t})}}
		w.run(cfg, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error {
				if !wasLate.Swap(true) {
					ctx = expired(ctx)
				}
				m.Client().ProduceSync(ctx, outputFor(r))
				return nil
			})
		})
		time.Sleep(10 * time.Second)
		w.wantOutput(1, 1)
	})
}

func TestExpiredOutputOfOnFailurePostponesItsSkip(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		var client atomic.Pointer[kgo.Client]
		var wasLate atomic.Bool
		cfg := member.Config{Attempts: 1, OnFailure: func(ctx context.Context, f member.Failure) member.Decision {
			if !wasLate.Swap(true) {
				ctx = expired(ctx)
			}
			client.Load().ProduceSync(ctx, outputFor(f.Records[0]))
			return member.Skip
		}}
		w.run(cfg, func(m *member.Member) member.Handler {
			client.Store(m.Client())
			return func(context.Context, []*kgo.Record) error { return errDown }
		})
		time.Sleep(10 * time.Second)
		w.wantOutput(1, 1)
	})
}

func TestOutputWhoseDeadlinePassesDuringTheWriteFailsItsInput(t *testing.T) {
	for name, topic := range map[string]string{"a missing topic": "missing", "no producer ID": "out"} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 1, func(t *testing.T, w *world) {
				w.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.InitProducerID}, Err: kerr.CoordinatorLoadInProgress, Count: -1})
				m := w.run(member.Config{}, func(m *member.Member) member.Handler {
					return member.Each(func(ctx context.Context, r *kgo.Record) error {
						ctx, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
						defer cancel()
						m.Client().ProduceSync(ctx, &kgo.Record{Topic: topic})
						return nil
					})
				})
				w.wantOutputFailure(m)
			})
		})
	}
}

// kgo fails all records that wait for a topic if the context of the first is canceled.
func TestOutputThatFailsWithANeighborsDeadlineFailsItsInput(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		m := w.run(member.Config{}, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error {
				first, cancel := context.WithTimeout(member.Untracked(ctx), 100*time.Millisecond)
				defer cancel()
				m.Client().Produce(first, &kgo.Record{Topic: "missing"}, nil)
				m.Client().ProduceSync(context.WithoutCancel(ctx), &kgo.Record{Topic: "missing"})
				return nil
			})
		})
		w.wantOutputFailure(m)
	})
}

// kgo fails a producer batch if the context of its first record is canceled.
func TestOutputThatFailsWithItsProducerBatchFailsItsInput(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		m := w.run(member.Config{Client: []kgo.Opt{kgo.ProducerLinger(time.Second)}}, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error {
				m.Client().ProduceSync(ctx, outputFor(r)) // loads the topic
				first, cancel := context.WithCancel(member.Untracked(ctx))
				m.Client().Produce(first, outputFor(r), nil)
				cancel()
				m.Client().ProduceSync(ctx, outputFor(r))
				return nil
			})
		})
		w.wantOutputFailure(m)
	})
}

func TestOutputOfACanceledCallIsAlwaysRedelivered(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		var calls atomic.Int32
		m := w.run(member.Config{StallTimeout: time.Second, OnStall: member.StallRelease}, func(m *member.Member) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error {
				if calls.Add(1) <= 3 {
					<-ctx.Done()
				}
				m.Client().ProduceSync(ctx, outputFor(records[0]))
				member.Progress(ctx, 1)
				return nil
			}
		})
		time.Sleep(5 * time.Minute)
		w.wantOutput(1, 1)
		w.wantEvents(m, member.EventProduceFailed, 0)
	})
}
