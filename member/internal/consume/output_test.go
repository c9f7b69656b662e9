package consume

import (
	"context"
	"errors"
	"maps"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/xsync"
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
	return Work{Each: true, Handle: func(ctx context.Context, records []*kgo.Record) error { return Each(ctx, records, handle) }}
}

func partitionOf(ctx context.Context) int32 {
	return ctx.Value(callstate.CallKey{}).(*call).lane.of.id.Partition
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
		"a wrapped Each":       {context: context.WithoutCancel, wrapped: true, want: -1},
	} {
		t.Run(name, func(t *testing.T) {
			withConsumer(t, Options{Attempts: 2, Backoff: func(int) time.Duration { return time.Hour }}, func(t *testing.T, f *fixture) {
				work := each(func(ctx context.Context, r *kgo.Record) error {
					f.produce(c.context(ctx), time.Duration(2-r.Offset)*time.Second, []error{nil, errDown}[r.Offset])
					return nil
				})
				work.Each = !c.wrapped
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

// Four busy partitions produce without a context, and the output of one record always fails.
func TestOnlyTheOwnerOfFailedOutputUsesUpItsAttempts(t *testing.T) {
	for name, configure := range map[string]func(*Options){
		"Each":          func(*Options) {},
		"one attempt":   func(o *Options) { o.Attempts = 1 },
		"small batches": func(o *Options) { o.MaxBatch = 3 },
		"two slots":     func(o *Options) { o.Concurrency = 2 },
		"ByKey":         func(o *Options) { o.ByKey, o.Concurrency, o.MaxAhead = true, 8, 100 },
	} {
		t.Run(name, func(t *testing.T) {
			o := skipping()
			configure(&o)
			withConsumer(t, o, func(t *testing.T, f *fixture) {
				for n := range int32(4) {
					f.assign(n+1, 200)
				}
				var poisoned atomic.Int64
				f.run(t, t.Context(), each(func(ctx context.Context, r *kgo.Record) error {
					time.Sleep(10 * time.Millisecond)
					var err error
					if partitionOf(ctx) == 1 && r.Offset == 7 {
						err = errDown
						poisoned.Add(1)
					}
					var child sync.WaitGroup
					child.Go(func() { f.produce(context.Background(), 25*time.Millisecond, err) })
					child.Wait()
					time.Sleep(time.Millisecond)
					return nil
				}))
				time.Sleep(time.Minute)
				if got, want := f.skipped(), map[int32]int64{1: 7}; !maps.Equal(got, want) || len(f.eventsOf(events.Skipped)) != 1 {
					t.Errorf("got skipped offsets %v after %d tries, want only %v", got, poisoned.Load(), want)
				}
				for _, p := range f.sorted()[1:] {
					if got := p.Offsets().Position.Offset; got != 200 {
						t.Errorf("partition %d: got position %d, want 200", p.id.Partition, got)
					}
				}
			})
		})
	}
}

// Partition 0 hangs, and so is a suspect whenever the output of partition 1 fails.
func TestAHungCallHoldsUpOthersOnceAndNothingIsSkippedForIt(t *testing.T) {
	o := skipping()
	o.StallTimeout = 10 * time.Second
	withConsumer(t, o, func(t *testing.T, f *fixture) {
		release := make(chan struct{})
		f.run(t, t.Context(), Work{Handle: func(ctx context.Context, _ []*kgo.Record) error {
			switch partitionOf(ctx) {
			case 0:
				<-release
			case 1:
				f.produce(context.Background(), time.Second, errDown)
			}
			return nil
		}})
		synctest.Wait()
		f.assign(1, 1)
		time.Sleep(2 * time.Second)
		healthy := f.assign(2, 1)
		time.Sleep(o.StallTimeout + turnInterval)
		if got := healthy.Offsets().Position.Offset; got != 1 {
			t.Errorf("got position %d in the healthy partition after StallTimeout, want 1", got)
		}
		time.Sleep(time.Minute)
		for _, e := range f.eventsOf(events.HandlerFailed) {
			if e.Attempt != 0 || !errors.Is(e.Err, errDown) {
				t.Fatalf("got attempt %d with %v, want an attempt that does not count", e.Attempt, e.Err)
			}
		}
		close(release)
		time.Sleep(time.Minute)
		if got, want := f.skipped(), map[int32]int64{1: 0}; !maps.Equal(got, want) {
			t.Errorf("got skipped offsets %v once the handler has returned, want %v", got, want)
		}
	})
}

func TestARevocationDoesNotWaitForATurn(t *testing.T) {
	withConsumer(t, skipping(), func(t *testing.T, f *fixture) {
		f.run(t, t.Context(), Work{Handle: func(ctx context.Context, records []*kgo.Record) error {
			if len(records) == 2 {
				xsync.Sleep(ctx, 30*time.Second)
			} else {
				f.produce(context.Background(), time.Second, errDown)
			}
			return nil
		}})
		synctest.Wait()
		suspect := f.assign(1, 1)
		time.Sleep(2 * time.Second)
		suspect.setPhase(draining, nil)
		healthy := f.assign(2, 3)
		time.Sleep(time.Millisecond)
		if !xsync.Closed(suspect.worker().done) || len(healthy.inFlight()) != 1 {
			t.Error("the revoked partition still waits for its turn, or holds up the next; want neither")
		}
		time.Sleep(time.Second)
	})
}

// Twelve partitions keep failing, so that a solo call is always waiting.
func TestSoloCallsLeaveHalfOfTheTimeToOthers(t *testing.T) {
	o := skipping()
	o.Attempts, o.MaxBatch = 1000, 1
	withConsumer(t, o, func(t *testing.T, f *fixture) {
		for n := range int32(12) {
			f.assign(n+1, 1)
		}
		healthy := f.assign(13, 1200)
		f.run(t, t.Context(), each(func(ctx context.Context, _ *kgo.Record) error {
			if partitionOf(ctx) == 13 {
				time.Sleep(100 * time.Millisecond)
			} else if partitionOf(ctx) > 0 && xsync.Sleep(ctx, 2*time.Second) {
				f.produce(context.Background(), 10*time.Millisecond, errDown)
			}
			return nil
		}))
		time.Sleep(2 * time.Minute)
		if got, failures := healthy.Offsets().Position.Offset, len(f.eventsOf(events.HandlerFailed)); got < 480 || failures < 24 {
			t.Errorf("got %d healthy records of 1,200 and %d failed calls of 60, want about half of each", got, failures)
		}
	})
}

// With one attempt, a counted failure would skip a record.
func TestAFailureThatMayNotBeTheCallsOwnIsRetried(t *testing.T) {
	for name, c := range map[string]struct {
		partitions int32
		fails      time.Duration // after it was produced; the calls return after a second
		calls      int64
	}{
		"after the only call":  {1, 2 * time.Second, 2},
		"during the only call": {1, time.Millisecond, 1},
		"during one of two":    {2, time.Millisecond, 4},
	} {
		t.Run(name, func(t *testing.T) {
			o := skipping()
			o.Attempts = 1
			withConsumer(t, o, func(t *testing.T, f *fixture) {
				if c.partitions == 2 {
					f.assign(1, 2)
				}
				var calls atomic.Int64
				f.run(t, t.Context(), Work{Handle: func(context.Context, []*kgo.Record) error {
					calls.Add(1)
					time.Sleep(time.Second)
					return nil
				}})
				synctest.Wait()
				f.produce(context.Background(), c.fails, errDown)
				time.Sleep(time.Minute)
				if calls.Load() != c.calls || len(f.skipped()) > 0 || f.p.Offsets().Position.Offset != 2 {
					t.Errorf("got %d calls, the skipped offsets %v and %+v; want %d, none and position 2", calls.Load(), f.skipped(), f.p.Offsets(), c.calls)
				}
				if got, want := len(f.eventsOf(events.ProduceFailed)) > 0, c.calls == 1; got != want {
					t.Errorf("got a report of lost output %t, want %t", got, want)
				}
			})
		})
	}
}

func TestAHeartbeatLeavesFailedOutputToTheHandler(t *testing.T) {
	withConsumer(t, skipping(), func(t *testing.T, f *fixture) {
		f.run(t, t.Context(), each(func(ctx context.Context, _ *kgo.Record) error {
			f.produce(ctx, time.Second, errDown)
			callstate.Of(ctx).Progress(0)
			time.Sleep(2 * time.Second)
			return nil
		}))
		time.Sleep(time.Minute)
		if failed := f.eventsOf(events.HandlerFailed); len(failed) > 0 {
			t.Errorf("got %v, want the handler's result to stand", failed[0].Err)
		}
	})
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

// Brokers reject a producer batch as a whole, so the output of a solo call must not share one.
func TestASoloCallsOutputIsWrittenAlone(t *testing.T) {
	withConsumer(t, skipping(), func(t *testing.T, f *fixture) {
		f.assign(1, 2)
		var writing, solo atomic.Int64
		f.run(t, t.Context(), Work{Handle: func(ctx context.Context, _ []*kgo.Record) error {
			time.Sleep(10 * time.Millisecond)
			alone := ctx.Value(callstate.CallKey{}).(*call).solo
			if others := writing.Add(1) - 1; alone {
				if solo.Add(1); others > 0 {
					t.Errorf("got a solo call with %d writes of others in flight, want none", others)
				}
			}
			time.AfterFunc(time.Second-time.Millisecond, func() { writing.Add(-1) })
			f.produce(context.Background(), time.Second, errDown)
			time.Sleep(10 * time.Millisecond)
			return nil
		}})
		if time.Sleep(time.Minute); solo.Load() < 4 {
			t.Errorf("got %d solo calls, want two or more for each partition", solo.Load())
		}
	})
}
