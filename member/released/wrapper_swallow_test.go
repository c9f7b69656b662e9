package released

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// swallowing is a middleware that recovers a panic, and would only log an error.
func swallowing(next member.Handler) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		defer func() { _ = recover() }()
		_ = next(ctx, records)
		return nil
	}
}

// inChunks calls next for a few records at a time.
func inChunks(size int, next member.Handler) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		for chunk := range slices.Chunk(records, size) {
			if err := next(ctx, chunk); err != nil {
				return err
			}
		}
		return nil
	}
}

// The second call has the records 1 to 8. Any failure that used an attempt would stop the member.
func TestSwallowedErrorSkipsOnlyTheFailedRecord(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, handler := range map[string]func(w *world, bad int) member.Handler{
		"an error": func(w *world, bad int) member.Handler { return swallowing(w.saveEach(time.Millisecond, bad)) },
		"a panic": func(w *world, bad int) member.Handler {
			return swallowing(member.Each(func(ctx context.Context, r *kgo.Record) error {
				if id(r) == bad {
					panic("a bug")
				}
				return w.save(ctx, time.Millisecond, r)
			}))
		},
		"a rollback": func(w *world, bad int) member.Handler {
			return swallowing(eachInTransaction(faultAt(-1, bad), func(ctx context.Context, records []*kgo.Record) error {
				return w.save(ctx, time.Millisecond, records...)
			}))
		},
		"a rollback in each chunk": func(w *world, bad int) member.Handler {
			return inChunks(5, swallowing(eachInTransaction(faultAt(-1, bad), func(ctx context.Context, records []*kgo.Record) error {
				return w.save(ctx, time.Millisecond, records...)
			})))
		},
		"an error before another Each": func(w *world, bad int) member.Handler {
			return inSequence(swallowing(w.saveEach(time.Millisecond, bad)), decode)
		},
		"an error in each chunk": func(w *world, bad int) member.Handler {
			return inChunks(3, swallowing(w.saveEach(time.Millisecond, bad)))
		},
	} {
		for place, bad := range map[string]int{"first": 1, "middle": 5, "last": 8} {
			t.Run(name+","+place, func(t *testing.T) {
				run(t, 1, func(w *world) {
					w.produce(100)
					w.start(member.Config{Attempts: 1, OnFailure: always(member.StopMember)}, handler(w, bad))
					time.Sleep(3 * time.Second)
					w.want(outcome{committed: 100, saved: 99, maxRepeats: 20})
				})
			})
		}
	}
}

func TestSwallowedErrorRepeatsNothingThatTheWrapperHasFinished(t *testing.T) {
	for name, finish := range map[string]func(each member.Handler) member.Handler{
		"with the same Each": func(each member.Handler) member.Handler { return each },
		"with Progress": func(member.Handler) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error {
				member.Progress(ctx, len(records))
				return nil
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(100)
				check, delivered := faultAt(50), 0
				each := member.Each(func(_ context.Context, r *kgo.Record) error { return check(r) })
				m := w.start(member.Config{}, func(ctx context.Context, records []*kgo.Record) error {
					delivered += len(records)
					if each(ctx, records) == nil {
						return nil
					}
					return finish(each)(ctx, records)
				})
				m.WaitCommitted()
				w.wantEqual("delivered records", delivered, 100)
			})
		})
	}
}

func TestSwallowedErrorFinishesNothingInHandle(t *testing.T) {
	check := faultAt(-1, 1)
	handler := swallowing(member.Each(func(_ context.Context, r *kgo.Record) error { return check(r) }))
	got := membertest.Handle(t.Context(), handler, kgo.StringRecord("0"), kgo.StringRecord("1"), kgo.StringRecord("2"))
	if got.Handled != 0 {
		t.Errorf("got %d handled records, want 0", got.Handled)
	}
}

// unavailableFrom returns an Each whose database is down for ten seconds, from the first try of a record on.
func (w *world) unavailableFrom(first int, tries *counter) member.Handler {
	began := sync.OnceValue(func() func() bool { return outage(10 * time.Second) })
	var isReached atomic.Bool
	return member.Each(func(ctx context.Context, r *kgo.Record) error {
		if id(r) == first {
			isReached.Store(true)
		}
		if isReached.Load() && began()() {
			tries.add()
			return member.Unavailable(errDown)
		}
		return w.save(ctx, time.Millisecond, r)
	})
}

func TestSwallowedOutageSkipsNoRecord(t *testing.T) {
	slowtest.SkipIfShort(t)
	reject := member.Each(func(context.Context, *kgo.Record) error { return errInvalid })
	for name, start := range map[string]func(*world, member.Handler){
		"Run":           func(w *world, h member.Handler) { w.start(member.Config{}, h) },
		"ByKey":         func(w *world, h member.Handler) { w.start(member.Config{Order: member.ByKey, Concurrency: 1}, h) },
		"RunPartitions": func(w *world, h member.Handler) { w.startPartitions(member.Config{}, h) },
		"before another error": func(w *world, h member.Handler) {
			w.start(member.Config{MaxBatch: 1}, inSequence(h, swallowing(reject)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(100)
				var tries counter
				start(w, swallowing(w.unavailableFrom(5, &tries)))
				time.Sleep(time.Minute)
				w.want(outcome{committed: 100, saved: 100, maxRepeats: 4})
				w.wantAtMost("tries in the outage", tries.get(), 40)
			})
		})
	}
}

func TestSwallowedOutageIsShedWithProgress(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		each := w.unavailableFrom(0, new(counter))
		w.start(member.Config{}, func(ctx context.Context, records []*kgo.Record) error {
			_ = each(ctx, records)
			member.Progress(ctx, len(records))
			return nil
		})
		time.Sleep(5 * time.Second)
		w.want(outcome{committed: 100})
	})
}
