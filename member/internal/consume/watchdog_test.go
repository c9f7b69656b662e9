package consume

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/lifecycle"
)

const stallTimeout = 10 * time.Second

func TestAStallCountsFromTheLastProgressAndIsReportedOnce(t *testing.T) {
	withConsumer(t, Options{}, func(t *testing.T, f *fixture) {
		c := f.begin(t)
		check := func(after time.Duration, want events.Kind) {
			t.Helper()
			now := c.began.Add(after)
			if e, _ := f.p.main.checkStall(now, stallTimeout, f.p.main.lastProgress(now, false)); e.Kind != want {
				t.Errorf("after %s: got event %q, want %q", after, e.Kind, want)
			}
		}
		check(9*time.Second, "")
		c.Progress(0)
		check(9500*time.Millisecond, "") // notices the progress
		check(19*time.Second, "")
		check(20*time.Second, events.Stalled)
		check(30*time.Second, "")
		c.Progress(1)
		check(31*time.Second, events.Recovered)
		check(40*time.Second, "")
		check(41*time.Second, events.Stalled)
	})
}

// Two partitions share one Concurrency slot.
func TestAPartitionWithoutACallStallsUnlessItsWaitIsExpected(t *testing.T) {
	for name, c := range map[string]struct {
		handle  Handler
		prepare func(*fixture)
		want    map[int32]error // the stalls within a minute, by partition
	}{
		"the slot's handler hangs": {
			handle: func(ctx context.Context, _ []*kgo.Record) error { <-ctx.Done(); return nil },
			want:   map[int32]error{0: lifecycle.ErrStalled, 1: errNoSlot},
		},
		"the slot's handler makes progress": {handle: func(ctx context.Context, _ []*kgo.Record) error {
			for xtime.Sleep(ctx, time.Second) {
				callstate.Of(ctx).Progress(0)
			}
			return nil
		}},
		"partitions take turns": {handle: func(ctx context.Context, records []*kgo.Record) error {
			return Each(ctx, records, new(func(context.Context, *kgo.Record) error { time.Sleep(stallTimeout - 2*time.Second); return nil }))
		}},
		"an abandoned handler hangs": {
			handle: succeed, prepare: func(f *fixture) { f.p.last = &worker{done: make(chan struct{})} },
			want: map[int32]error{0: errPredecessor},
		},
		"long backoff":      {handle: func(context.Context, []*kgo.Record) error { return errors.New("no") }},
		"lease suspended":   {handle: succeed, prepare: func(f *fixture) { f.suspended = lease.ErrExpired }},
		"partition stopped": {handle: succeed, prepare: func(f *fixture) { f.p.gate.stopped = errors.New("no") }},
	} {
		t.Run(name, func(t *testing.T) {
			o := Options{Concurrency: 1, StallTimeout: stallTimeout, Attempts: 100, Backoff: func(int) time.Duration { return 2 * stallTimeout }}
			withConsumer(t, o, func(t *testing.T, f *fixture) {
				if c.prepare != nil {
					c.prepare(f)
				}
				began, r := time.Now(), f.start(t, c.handle)
				synctest.Wait()
				second := f.assign(1, 1)
				r.helpers.Go(r.watchStalls)
				time.Sleep(time.Minute)

				got := make(map[int32]error)
				for _, e := range f.eventsOf(events.Stalled) {
					if got[e.Partition] = e.Err; e.Time.Sub(began) > stallTimeout*5/4 {
						t.Errorf("partition %d: got the stall after %s, want it within %s", e.Partition, e.Time.Sub(began), stallTimeout*5/4)
					}
				}
				for n := range int32(2) {
					if !errors.Is(got[n], c.want[n]) {
						t.Errorf("partition %d: got stall %v, want %v", n, got[n], c.want[n])
					}
				}
				r.Stop(nil)
				r.cancel(nil)
				r.helpers.Wait()
				<-f.p.worker().done
				<-second.worker().done
			})
		})
	}
}

// A circuit breaker may pause and resume more often than StallTimeout.
func TestResumingRestartsTheStallTimerOnlyWithoutACall(t *testing.T) {
	for name, c := range map[string]struct{ pause, resume func(*fixture) }{
		"Resume":    {func(f *fixture) { f.Pause("t", 0) }, func(f *fixture) { f.Resume("t", 0) }},
		"ResumeAll": {func(f *fixture) { f.SetPausedAll(true) }, func(f *fixture) { f.SetPausedAll(false) }},
	} {
		t.Run(name, func(t *testing.T) {
			withConsumer(t, Options{}, func(t *testing.T, f *fixture) {
				f.cfg.Writer = withoutRetryTopics{}
				check := func(when string, want events.Kind) {
					t.Helper()
					c.pause(f)
					time.Sleep(stallTimeout)
					c.resume(f)
					if e, _ := f.p.main.checkStall(time.Now(), stallTimeout, time.Time{}); e.Kind != want {
						t.Errorf("%s: got event %q, want %q", when, e.Kind, want)
					}
				}
				check("without a call", "")
				f.begin(t)
				check("with a hung call", events.Stalled)
				check("while it still hangs", "")
			})
		})
	}
}

type withoutRetryTopics struct{ Writer }

func (withoutRetryTopics) Locate(topic string, number int32) topicPartition {
	return topicPartition{Topic: topic, Partition: number}
}
