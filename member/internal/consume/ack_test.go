package consume_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

func TestDeferHoldsBackTheCommitButNotTheNextCall(t *testing.T) {
	for name, cfg := range map[string]member.Config{"batches": {}, "single records": {MaxBatch: 1}, "ByKey": {Order: member.ByKey}} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 4, func(t *testing.T, w *world) {
				m := w.Start(configure(cfg), wrap(member.Each(w.deferring)))
				w.want(0, 0, 1, 2, 3)
				if got := len(m.Handled()); got != 0 {
					t.Errorf("got %d handled records before Done, want 0", got)
				}
				w.done(3, 1)
				w.want(0)
				w.done(0)
				w.ack(0).Done(errDown) // only the first result counts
				w.want(2)
				w.done(2)
				w.want(4)
				if got := len(m.Handled()); got != 4 {
					t.Errorf("got %d handled records, want 4", got)
				}
			})
		})
	}
}

func TestDeferRedeliversFromTheFailureOnceEarlierRecordsHaveSettled(t *testing.T) {
	inWorld(t, 5, func(t *testing.T, w *world) {
		w.Start(skipping(configure(member.Config{})), member.Each(func(ctx context.Context, r *kgo.Record) error {
			if r.Offset == 3 {
				w.note(r)
				return member.Permanent(errDown)
			}
			return w.deferring(ctx, r)
		}))
		w.want(0, 0, 1, 2, 3, 4)
		stale := w.ack(4)
		w.done(2)
		w.ack(1).Done(errDown)
		if stale.Context().Err() == nil || w.ack(0).Context().Err() != nil {
			t.Error("want only the later Ack to end with the failure")
		}
		w.want(0)
		w.done(0)
		w.want(1, 1, 2, 4) // not the skipped record
		stale.Done(nil)
		w.done(1, 2)
		w.want(4)
		w.done(4)
		w.want(5)
	})
}

func TestDeferByKeyRedeliversOnlyTheFailedKey(t *testing.T) {
	inWorld(t, 6, func(t *testing.T, w *world) {
		w.Start(configure(member.Config{Order: member.ByKey}), member.Each(w.deferring))
		w.want(0, 0, 1, 2, 3, 4, 5)
		w.ack(1).Done(errDown)
		w.want(0, 1, 3, 5)
		w.done(0, 1, 2, 3, 4, 5)
		w.want(6)
	})
}

func TestDeferCountsAttemptsAndTellsMonitors(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		outcomes := make(chan string, 100)
		observe := func(_ context.Context, records []*kgo.Record) (context.Context, func(member.HandlerCall)) {
			return nil, func(c member.HandlerCall) {
				outcomes <- fmt.Sprintf("%d %s %v", records[0].Offset, c.Outcome, c.Err)
			}
		}
		w.Start(skipping(configure(member.Config{Attempts: 2, Monitors: []member.Monitor{observe}})), member.Each(w.deferring))
		w.want(0, 0, 1, 2)
		if len(outcomes) > 0 {
			t.Fatalf("got the outcome %q before Done, want none", <-outcomes)
		}
		w.done(0)
		w.ack(1).Done(errDown)
		w.want(1, 1, 2)
		w.ack(1).Done(errDown)
		w.want(2, 2)
		w.done(2)
		w.want(3)

		var got []string
		for len(outcomes) > 0 {
			got = append(got, <-outcomes)
		}
		slices.Sort(got)
		want := []string{"0 handled <nil>", "1 retried down", "1 skipped down", "2 handled <nil>", "2 retried <nil>", "2 retried <nil>"}
		if !slices.Equal(got, want) {
			t.Errorf("got the outcomes %q, want %q", got, want)
		}
	})
}

func TestDeferIsUrgentInAShutdownWhichWaitsForDrainTimeout(t *testing.T) {
	inWorld(t, 2, func(t *testing.T, w *world) {
		m := w.Start(configure(member.Config{DrainTimeout: 5 * time.Second}), member.Each(w.deferring))
		w.want(0, 0, 1)
		go func() {
			<-w.ack(0).Urgent()
			time.Sleep(4 * time.Second)
			w.done(0)
		}()
		time.Sleep(10 * time.Second)
		w.want(0)
		began := time.Now()
		err := m.Stop()
		if took := time.Since(began).Round(time.Second); err != nil || took != 5*time.Second || w.ack(1).Context().Err() == nil {
			t.Errorf("got %v after %s, want nil after 5s, and an ended Ack", err, took)
		}
		w.done(1)
		w.want(1)
	})
}

func TestDeferEndsWithASeek(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		m := w.Start(configure(member.Config{}), member.Each(w.deferring))
		w.want(0, 0, 1, 2)
		stale := w.ack(2)
		if err := m.Seek("in", 0, 2); err != nil || stale.Context().Err() == nil {
			t.Fatalf("got %v from Seek and %v from the Ack's context, want nil and an error", err, stale.Context().Err())
		}
		w.want(2, 2)
		stale.Done(nil)
		w.want(2)
	})
}

func TestDeferStopsAtTheLimitUntilItIsRaised(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		m := w.Start(configure(member.Config{BufferBytes: 15_000, StallTimeout: 20 * time.Second}), member.Each(w.deferring))
		for offset := range int64(2) {
			w.fill(1, 10_000)
			w.want(0, offset)
			w.ack(offset).DueIn(time.Hour)
		}
		w.fill(1, 10_000)
		time.Sleep(time.Minute)
		w.want(0)
		if urgent, h := xsync.Closed(w.ack(0).Urgent()), m.Health(); !urgent || h.Err != nil {
			t.Errorf("got urgent %t and %v at the limit, want true and no error", urgent, h)
		}
		w.ack(0).RaiseLimit(1 << 20)
		w.want(0, 2)
	})
}

func TestDeferReportsAForgottenDoneOnceItIsOverdue(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		m := w.Start(configure(member.Config{}), member.Each(w.deferring))
		w.want(0, 0)
		w.ack(0).DueIn(2 * time.Minute)
		check := func(after time.Duration, want member.Blocker) {
			t.Helper()
			time.Sleep(after)
			if got := m.Partitions()[0]; got.Blocked != want {
				t.Errorf("got the blocker %q with %v, want %q", got.Blocked, got.Err, want)
			}
		}
		check(170*time.Second, "")
		check(20*time.Second, member.BlockedByStall)
		w.done(0)
		check(0, "")
	})
}

func TestDeferUnderRunPartitionsDelaysTheNextCall(t *testing.T) {
	inWorld(t, 2, func(t *testing.T, w *world) {
		w.StartPartitions(configure(member.Config{MaxBatch: 1}), stateless(member.Each(w.deferring)).open)
		w.want(0, 0)
		if !xsync.Closed(w.ack(0).Urgent()) {
			t.Error("the Ack that the next call waits for is not urgent")
		}
		w.ack(0).Done(errDown)
		w.want(0, 0)
		w.done(0)
		w.want(1, 1)
	})
}

func TestDeferOutsideAHandlerHasEnded(t *testing.T) {
	ack := member.Defer(t.Context())
	ack.Done(nil)
	if ack.Context().Err() == nil {
		t.Error("got a live Ack, want one that has ended")
	}
}

func TestDeferRejectsRecordsThatAreMarkedAsHandled(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		w.run(member.Config{}, func(*member.Member) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error {
				member.Progress(ctx, len(records))
				if cause := context.Cause(member.Defer(ctx).Context()); cause != callstate.ErrNoRecords {
					t.Errorf("got the cause %v from Defer, want ErrNoRecords", cause)
				}
				return nil
			}
		})
		w.want(1)
	})
}

func TestDeferDeliversNothingNewAfterAFailureExceptForOtherKeys(t *testing.T) {
	for name, c := range map[string]struct {
		order member.Order
		want  []int64
	}{
		"ByPartition": {member.ByPartition, nil},
		"ByKey":       {member.ByKey, []int64{5}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 4, func(t *testing.T, w *world) {
				w.Start(configure(member.Config{Order: c.order}), member.Each(w.deferring))
				w.want(0, 0, 1, 2, 3)
				w.ack(2).Done(errDown) // its redelivery waits for offset 0
				w.fill(2, 0)
				w.want(0, c.want...)
			})
		})
	}
}

func TestDeferIgnoresDoneAfterItsContextWasCanceled(t *testing.T) {
	inWorld(t, 2, func(t *testing.T, w *world) {
		m := w.StartFunc(configure(member.Config{}), func(ctx context.Context, m *member.Member) error {
			defer m.Close(context.Background())
			return m.Run(ctx, member.Each(func(ctx context.Context, r *kgo.Record) error {
				if r.Offset == 0 {
					return w.deferring(ctx, r)
				}
				<-w.ack(0).Context().Done()
				w.done(0) // the work was dropped
				return context.Canceled
			}))
		})
		w.want(0, 0)
		_ = m.Stop()
		w.want(0)
	})
}

// The Ack was made for both records, so its error may be the second one's.
func TestDeferBlamesNobodyIfTheCallFailedOnSomeOfItsRecords(t *testing.T) {
	inWorld(t, 2, func(t *testing.T, w *world) {
		w.Start(skipping(configure(member.Config{BatchWait: time.Millisecond})), func(ctx context.Context, records []*kgo.Record) error {
			_ = w.deferring(ctx, records[0])
			if len(records) == 1 {
				return nil
			}
			member.Progress(ctx, 1)
			return errDown
		})
		w.want(0, 0, 1)
		w.ack(0).Done(member.Permanent(errDown))
		w.want(0, 0, 1)
	})
}
