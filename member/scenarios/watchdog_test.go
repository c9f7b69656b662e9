package scenarios

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

const stall = 300 * time.Millisecond

// hangs returns a handler that hangs on partition 0 until release is closed.
func hangs(release <-chan struct{}) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		if records[0].Partition == 0 {
			<-release
		}
		return nil
	}
}

func TestAStalledHandlerIsReported(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 2)
		produce(t, cluster, 2, 3)
		release := make(chan struct{})
		r := startRun(t, cluster, func(cfg *member.Config) { cfg.StallTimeout = stall }, hangs(release))
		e := r.await(t, member.EventStalled)
		if e.Topic != "t" || e.Partition != 0 || e.Offset != 0 || !errors.Is(e.Err, member.ErrStalled) {
			t.Errorf("got %+v, want ErrStalled for t[0] at offset 0", e)
		}
		if h := r.Health(); h.State != member.HealthStalled || h.Ready() || len(h.Stalled) != 1 || h.Stalled[0].Partition != 0 {
			t.Errorf("health is %+v, want unready with partition 0 stalled", h)
		}
		close(release)
		r.await(t, member.EventRecovered)
		eventually(t, "the member is ready again", func() bool { return r.Health().Ready() })
		if n := len(r.all(member.EventStalled)); n != 1 {
			t.Errorf("got %d Stalled events, want 1", n)
		}
	})
}

// A slow handler that calls Progress does not stall.
func TestProgressKeepsTheWatchdogQuiet(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		produce(t, cluster, 1, 1)
		var calls atomic.Int32
		r := startRun(t, cluster, func(cfg *member.Config) { cfg.StallTimeout = stall }, func(ctx context.Context, _ []*kgo.Record) error {
			for began := time.Now(); time.Since(began) < 3*stall; time.Sleep(stall / 20) {
				member.Progress(ctx, 0)
			}
			calls.Add(1)
			return nil
		})
		eventually(t, "the record is handled", func() bool { return calls.Load() == 1 })
		if e := r.all(member.EventStalled); len(e) > 0 {
			t.Errorf("got %+v, want no stall", e)
		}
	})
}

// A stalled partition moves to another member, even if OnPlan replaces the plan.
func TestAStalledPartitionIsReleased(t *testing.T) {
	for name, onPlan := range map[string]func(context.Context, member.Rebalance) (assign.Plan, error){
		"by the assignor": nil,
		"by OnPlan": func(_ context.Context, r member.Rebalance) (assign.Plan, error) {
			return assign.Balanced{}.Assign(r.Problem)
		},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) { stalledIsReleased(t, onPlan) })
		})
	}
}

func stalledIsReleased(t *testing.T, onPlan func(context.Context, member.Rebalance) (assign.Plan, error)) {
	const partitions = 4
	cluster := fakeCluster(t, partitions)
	release := make(chan struct{})
	defer close(release)
	configure := func(cfg *member.Config) {
		cfg.StallTimeout, cfg.OnStall, cfg.DrainTimeout, cfg.OnPlan = stall, member.StallRelease, stall, onPlan
	}
	var book, other ledger
	hang := func(book *ledger) member.Handler {
		return func(ctx context.Context, records []*kgo.Record) error {
			if string(records[0].Value) == "0/0" && book.Distinct() >= 0 && book == &other {
				<-release
			}
			book.add(records)
			return nil
		}
	}
	// Only the first member hangs on partition 0.
	a := startRun(t, cluster, configure, hang(&other))
	eventually(t, "the first member owns all partitions", func() bool { return a.Health().Owned == partitions })
	produce(t, cluster, partitions, 1)
	a.await(t, member.EventStalled)
	b := startRun(t, cluster, configure, hang(&book))
	eventually(t, "the second member handles partition 0", func() bool {
		return book.Count(0, 0) == 1
	})
	eventually(t, "each member owns half", func() bool { return a.Health().Owned == 2 && b.Health().Owned == 2 })
	for _, p := range a.Partitions() {
		if p.Partition == 0 {
			t.Error("the first member still owns partition 0, want it released")
		}
	}
	// The event has the records of the stall, and counts the time from the cancellation.
	e := a.await(t, member.EventAbandoned)
	if stalled := a.await(t, member.EventStalled); !strings.Contains(e.Err.Error(), "after its handler was told to stop") || e.Offset != stalled.Offset || e.Records != stalled.Records {
		t.Errorf("got %+v, want the records of %+v and the time since the cancellation", e, stalled)
	}
}

func TestAStallReportsTheUnhandledRecordsOfTheCall(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		produce(t, cluster, 1, 10)
		release := make(chan struct{})
		r := startRun(t, cluster, func(cfg *member.Config) { cfg.StallTimeout, cfg.MaxBatch = stall, 10 }, func(ctx context.Context, records []*kgo.Record) error {
			if last := records[len(records)-1].Offset; last == 9 {
				member.Progress(ctx, len(records)-1)
				<-release
			}
			return nil
		})
		if e := r.await(t, member.EventStalled); e.Offset != 9 || e.Records != 1 {
			t.Errorf("got %+v, want one record at offset 9", e)
		}
		close(release)
	})
}

// The member leaves, Run returns although the handler does not, and others take over.
func TestAMemberThatStallsLeaves(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 2)
		produce(t, cluster, 2, 3)
		release := make(chan struct{})
		defer close(release)
		r := startRun(t, cluster, func(cfg *member.Config) {
			cfg.StallTimeout, cfg.OnStall, cfg.DrainTimeout = stall, member.StallLeave, stall
		}, hangs(release))
		if err := r.wait(t); !errors.Is(err, member.ErrStalled) {
			t.Errorf("Run returned %v, want ErrStalled", err)
		}
		if h := r.Health(); h.State != member.HealthStalled || h.Ready() {
			t.Errorf("health is %v, want stalled and unready", h)
		}
		var book ledger
		next := startRun(t, cluster, nil, func(_ context.Context, records []*kgo.Record) error { book.add(records); return nil })
		eventually(t, "the next member owns all partitions", func() bool { return next.Health().Owned == 2 })
		eventually(t, "the next member handles partition 0", func() bool { return book.DistinctIn(0) == 3 })
	})
}

// The stalled handler is canceled immediately with ErrStalled, and the others may finish.
func TestStallLeaveCancelsOnlyTheStalledHandler(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 2)
		produce(t, cluster, 2, 1)
		why, release := make(chan error, 1), make(chan struct{})
		var other atomic.Bool
		r := startRun(t, cluster, func(cfg *member.Config) {
			cfg.StallTimeout, cfg.OnStall, cfg.DrainTimeout, cfg.CommitInterval = stall, member.StallLeave, 20*time.Second, time.Millisecond
		}, func(ctx context.Context, records []*kgo.Record) error {
			if records[0].Partition == 0 {
				<-ctx.Done()
				why <- context.Cause(ctx)
				close(release)
				return ctx.Err()
			}
			for done := false; !done; { // the other handler continues uncanceled
				member.Progress(ctx, 0)
				select {
				case <-release:
					done = true
				case <-time.After(stall / 20):
				}
			}
			other.Store(ctx.Err() == nil)
			return nil
		}, kgo.RebalanceTimeout(time.Minute))
		// Run returns before DrainTimeout has passed.
		if err := r.wait(t); !errors.Is(err, member.ErrStalled) {
			t.Errorf("Run returned %v, want ErrStalled", err)
		}
		if err := <-why; !errors.Is(err, member.ErrStalled) {
			t.Errorf("the stalled handler's context has the cause %v, want ErrStalled", err)
		}
		if !other.Load() {
			t.Error("the other handler was canceled, want it to finish")
		}
		if e := r.all(member.EventAbandoned); len(e) > 0 {
			t.Errorf("got %+v, want no abandoned handler", e)
		}
	})
}

// With StallLeave, Lead gets the lease's margin to return before the member leaves, so terms do not overlap.
func TestAMemberThatStallsEndsItsTermBeforeItLeaves(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		produce(t, cluster, 1, 1)
		release := make(chan struct{})
		defer close(release)
		var leading atomic.Int32
		lead := func(ctx context.Context, _ member.Term) error {
			if leading.Add(1) > 1 {
				t.Error("two Lead calls run concurrently, want one")
			}
			<-ctx.Done()
			if !errors.Is(context.Cause(ctx), member.ErrLeft) && !errors.Is(context.Cause(ctx), member.ErrClosed) {
				t.Errorf("the term ended with %v, want ErrLeft or ErrClosed", context.Cause(ctx))
			}
			time.Sleep(200 * time.Millisecond) // work that takes time to stop
			leading.Add(-1)
			return nil
		}
		a := startRun(t, cluster, func(cfg *member.Config) {
			cfg.StallTimeout, cfg.OnStall, cfg.DrainTimeout, cfg.Lead = stall, member.StallLeave, stall, lead
		}, hangs(release))
		eventually(t, "the first leads", a.Leading)
		b := startRun(t, cluster, func(cfg *member.Config) { cfg.Lead = lead }, func(context.Context, []*kgo.Record) error { return nil })
		if err := a.wait(t); !errors.Is(err, member.ErrStalled) {
			t.Errorf("Run returned %v, want ErrStalled", err)
		}
		eventually(t, "the second leads", b.Leading)
	})
}

// A hung handler holds its Concurrency slot until it is abandoned, or for the same time after its partition
// is lost.
func TestAnAbandonedHandlerFreesItsSlot(t *testing.T) {
	for name, takeAway := range map[string]func(t *testing.T, cluster *kafkatest.Cluster, a *running, book *ledger){
		"released": func(t *testing.T, cluster *kafkatest.Cluster, a *running, book *ledger) {
			startRun(t, cluster, nil, func(_ context.Context, records []*kgo.Record) error { book.add(records); return nil })
			a.await(t, member.EventAbandoned)
		},
		"lost": func(t *testing.T, cluster *kafkatest.Cluster, a *running, _ *ledger) {
			unknown := cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.UnknownMemberID, Count: -1})
			a.await(t, member.EventLost)
			unknown.Remove()
		},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				const partitions = 4
				cluster := fakeCluster(t, partitions)
				release := make(chan struct{})
				defer close(release)
				var hung atomic.Pointer[kgo.Record]
				var book ledger
				a := startRun(t, cluster, func(cfg *member.Config) {
					cfg.StallTimeout, cfg.OnStall, cfg.DrainTimeout, cfg.Concurrency = stall, member.StallRelease, stall, 1
				}, func(_ context.Context, records []*kgo.Record) error {
					if hung.CompareAndSwap(nil, records[0]) {
						<-release
					}
					book.add(records)
					return nil
				})
				eventually(t, "the first member owns all partitions", func() bool { return a.Health().Owned == partitions })
				produce(t, cluster, partitions, 1)
				eventually(t, "a handler hangs", func() bool { return hung.Load() != nil })
				takeAway(t, cluster, a, &book)
				eventually(t, "its other partitions are handled", func() bool {
					owned := 0
					for _, p := range a.Partitions() {
						if p.Partition == hung.Load().Partition {
							continue
						}
						owned++
						handled := book.Count(p.Partition, 0) > 0
						if !handled {
							return false
						}
					}
					return owned > 0
				})
			})
		})
	}
}

// If a partition returns to a member whose old handler for it still hangs, it is reported as stalled.
func TestAPartitionThatWaitsForAnAbandonedHandlerStalls(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		release := make(chan struct{})
		var book ledger
		a := startRun(t, cluster, func(cfg *member.Config) {
			cfg.StallTimeout, cfg.OnStall, cfg.DrainTimeout = stall, member.StallRelease, stall
		}, func(_ context.Context, records []*kgo.Record) error {
			<-release
			book.add(records)
			return nil
		})
		eventually(t, "the first member owns the partition", func() bool { return a.Health().Owned == 1 })
		produce(t, cluster, 1, 3)
		a.await(t, member.EventStalled)
		b := startRun(t, cluster, nil, func(ctx context.Context, _ []*kgo.Record) error { <-ctx.Done(); return ctx.Err() })
		eventually(t, "the partition has moved", func() bool { return b.Health().Owned == 1 && a.Health().Owned == 0 })
		b.stop()
		_ = b.wait(t)
		shut(t, b.Member)
		eventually(t, "the returned partition is reported as stalled", func() bool { return len(a.all(member.EventStalled)) == 2 })
		if e := a.all(member.EventStalled)[1]; !errors.Is(e.Err, member.ErrStalled) || !strings.Contains(e.Err.Error(), "an abandoned handler") || e.Offset != 0 {
			t.Errorf("got %+v, want ErrStalled at offset 0 that names the abandoned handler", e)
		}
		if h := a.Health(); h.State != member.HealthStalled || h.Ready() || h.Owned != 1 {
			t.Errorf("health is %+v, want stalled and unready with 1 partition", h)
		}
		close(release)
		eventually(t, "all records are handled", func() bool { return book.Distinct() == 3 && a.Health().Ready() })
	})
}
