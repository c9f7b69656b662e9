package consume

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
)

// produce does what kgo does for a record whose write ends with err after a delay.
func (f *fixture) produce(ctx context.Context, delay time.Duration, err error) {
	hook, r := &f.cfg.Hooks.outputs, &kgo.Record{Topic: "out", Context: ctx}
	hook.OnProduceRecordBuffered(r)
	time.AfterFunc(delay, func() { hook.OnProduceRecordUnbuffered(r, err) })
}

// run starts a run that ends with the test.
func (f *fixture) run(t *testing.T, ctx context.Context, work Work) {
	t.Helper()
	r, err := f.Start(ctx, work)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		r.Stop(nil)
		r.cancel(nil)
		for _, p := range f.list() {
			<-p.worker().done
		}
	})
}

func each(handle func(context.Context, *kgo.Record) error) Work {
	return Work{Style: callstate.Each, Handle: func(ctx context.Context, records []*kgo.Record) error { return Each(ctx, records, &handle) }}
}

func partitionOf(ctx context.Context) int32 {
	return ctx.Value(callstate.CallKey{}).(*call).partition.id.Partition
}

// skipping returns options that skip a record after two attempts.
func skipping() Options {
	return Options{
		Attempts: 2, Backoff: func(int) time.Duration { return 100 * time.Millisecond },
		OnFailure: func(context.Context, Failure) (Decision, error) { return Skip, nil },
	}
}

func (f *fixture) skipped() map[int32]int64 {
	offsets := make(map[int32]int64)
	for _, e := range f.eventsOf(events.Skipped) {
		offsets[e.Partition] = e.Offset
	}
	return offsets
}

// The output of offset 1 fails after the handler has returned. That of offset 0 is acknowledged even later.
func TestThePositionStopsAtFailedOutput(t *testing.T) {
	untracked := func(ctx context.Context) context.Context { return &callstate.Untracked{Context: ctx} }
	parent := untracked(context.Background())
	for name, c := range map[string]struct {
		context func(context.Context) context.Context
		wrapped bool
		want    int64
	}{
		"the call's context":   {context: func(ctx context.Context) context.Context { return ctx }, want: 1},
		"an unrelated context": {context: func(context.Context) context.Context { return context.Background() }, want: 1},
		"the run's context":    {context: func(context.Context) context.Context { return parent }, want: 1},
		"an untracked context": {context: untracked, want: 2},
		"a wrapped Each":       {context: context.WithoutCancel, wrapped: true, want: 1},
	} {
		t.Run(name, func(t *testing.T) {
			withConsumer(t, Options{Attempts: 2, BatchWait: time.Millisecond, Backoff: func(int) time.Duration { return time.Hour }}, func(t *testing.T, f *fixture) {
				work := each(func(ctx context.Context, r *kgo.Record) error {
					f.produce(c.context(ctx), time.Duration(2-r.Offset)*time.Second, []error{nil, errDown}[r.Offset])
					return nil
				})
				if c.wrapped {
					work.Style = callstate.Batch
				}
				f.run(t, parent, work)
				time.Sleep(time.Minute)
				if got := f.p.Offsets().Position.Offset; got != c.want {
					t.Errorf("got position %d, want %d", got, c.want)
				}
			})
		})
	}
}

func TestAHealthyUnrelatedProducerDelaysCommitsOnlyByItsLatency(t *testing.T) {
	withConsumer(t, Options{}, func(t *testing.T, f *fixture) {
		p := f.assign(1, 100)
		f.run(t, t.Context(), each(func(context.Context, *kgo.Record) error { time.Sleep(100 * time.Millisecond); return nil }))
		for i := range int64(1100) { // some record is always in flight
			f.produce(context.Background(), 30*time.Millisecond, nil)
			if got, want := max(p.Offsets().Position.Offset, 0), min(i/10-1, 100); got < want {
				t.Fatalf("got position %d after %d ms, want at least %d", got, 10*i, want)
			}
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(time.Second)
	})
}

// Busy partitions produce without a context, and the output of one record fails for a while. With one attempt,
// a counted failure would skip a record.
func TestUnownedOutputUsesNoAttemptAndIsNeverLost(t *testing.T) {
	for name, configure := range map[string]func(*Options){
		"Each":          func(*Options) {},
		"small batches": func(o *Options) { o.MaxBatch = 3 },
		"two slots":     func(o *Options) { o.Concurrency = 2 },
		"ByKey":         func(o *Options) { o.ByKey, o.Concurrency, o.MaxAhead = true, 8, 100 },
	} {
		t.Run(name, func(t *testing.T) {
			o := skipping()
			o.Attempts = 1
			configure(&o)
			withConsumer(t, o, func(t *testing.T, f *fixture) {
				for n := range int32(4) {
					f.assign(n+1, 200)
				}
				var healed atomic.Bool
				f.run(t, t.Context(), each(func(ctx context.Context, r *kgo.Record) error {
					time.Sleep(10 * time.Millisecond)
					var err error
					if partitionOf(ctx) == 1 && r.Offset == 7 && !healed.Load() {
						err = errDown
					}
					f.produce(context.Background(), 25*time.Millisecond, err)
					return nil
				}))
				time.Sleep(10 * time.Second)
				if got := f.sorted()[1].Offsets().Position.Offset; got > 7 {
					t.Errorf("got position %d while the output of offset 7 fails, want at most 7", got)
				}
				healed.Store(true)
				time.Sleep(time.Minute)
				for _, p := range f.sorted()[1:] {
					if got := p.Offsets().Position.Offset; got != 200 || len(f.skipped()) > 0 {
						t.Errorf("partition %d: got position %d and the skipped offsets %v, want 200 and none", p.id.Partition, got, f.skipped())
					}
				}
			})
		})
	}
}

func TestUnownedOutputIsRedeliveredUntilItSucceeds(t *testing.T) {
	// The calls return after a second.
	for name, failsAfter := range map[string]time.Duration{"after the call": 2 * time.Second, "during the call": time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			o := skipping()
			o.Attempts, o.BatchWait = 1, time.Millisecond
			withConsumer(t, o, func(t *testing.T, f *fixture) {
				var calls atomic.Int64
				f.run(t, t.Context(), Work{Handle: func(context.Context, []*kgo.Record) error {
					if calls.Add(1) <= 3 {
						f.produce(context.Background(), failsAfter, errDown)
					}
					time.Sleep(time.Second)
					return nil
				}})
				time.Sleep(time.Minute)
				if calls.Load() != 4 || len(f.skipped()) > 0 || f.p.Offsets().Position.Offset != 2 {
					t.Errorf("got %d calls, the skipped offsets %v and %+v; want 4, none and position 2", calls.Load(), f.skipped(), f.p.Offsets())
				}
			})
		})
	}
}

func TestTheContextOfAnEndedCallStopsWritesOnceItsPartitionIsLost(t *testing.T) {
	withConsumer(t, Options{}, func(t *testing.T, f *fixture) {
		f.assign(1, 1)
		ended := make(chan context.Context, 1)
		f.run(t, t.Context(), Work{Handle: func(ctx context.Context, _ []*kgo.Record) error {
			if partitionOf(ctx) == 0 {
				ended <- ctx
			} else {
				<-ctx.Done()
			}
			return nil
		}})
		synctest.Wait()
		ctx := <-ended
		for _, lost := range []bool{false, true} {
			if lost {
				f.p.setPhase(released, lease.ErrLost)
			}
			r := &kgo.Record{Context: ctx}
			if f.cfg.Hooks.outputs.OnProduceRecordBuffered(r); (r.Context.Err() != nil) != lost {
				t.Errorf("lost %t: got the context error %v, want one only after the loss", lost, r.Context.Err())
			}
		}
	})
}

func TestDeferEndsWithTheLeaseAndUsesNoAttempt(t *testing.T) {
	withConsumer(t, Options{Attempts: 1}, func(t *testing.T, f *fixture) {
		acks := make(chan callstate.Ack, 4)
		f.run(t, t.Context(), each(func(ctx context.Context, _ *kgo.Record) error {
			acks <- callstate.Of(ctx).Tracker.Defer(ctx)
			return nil
		}))
		synctest.Wait()
		f.Suspend(lease.ErrExpired)
		for range 2 {
			ack := <-acks
			if cause := context.Cause(ack.Context()); cause != lease.ErrExpired {
				t.Errorf("got the cause %v, want ErrExpired", cause)
			}
			ack.Done(nil)
		}
		synctest.Wait()
		if position, failures := f.p.Offsets().Position.Offset, f.eventsOf(events.HandlerFailed); len(acks) != 2 || position > 0 || len(failures) > 0 {
			t.Errorf("got %d redeliveries, position %d and the failures %v; want 2, nothing finished, and none", len(acks), position, failures)
		}
	})
}

func TestOutputHasItsOwnContextAgainOnceItIsWritten(t *testing.T) {
	withConsumer(t, Options{}, func(t *testing.T, f *fixture) {
		restored := make(chan bool, 4)
		f.run(t, t.Context(), each(func(ctx context.Context, _ *kgo.Record) error {
			r := &kgo.Record{Topic: "out", Context: ctx}
			f.cfg.Hooks.outputs.OnProduceRecordBuffered(r)
			f.cfg.Hooks.outputs.OnProduceRecordUnbuffered(r, nil)
			restored <- r.Context == ctx
			return nil
		}))
		if !<-restored {
			t.Error("got a wrapped context, want the handler's")
		}
	})
}
