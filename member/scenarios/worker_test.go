package scenarios

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// No call for a partition starts while its abandoned handler runs, however often Run restarts.
func TestAnAbandonedHandlerIsNeverOvertaken(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		produce(t, cluster, 1, 3)
		m := newConsumer(t, cluster, func(cfg *member.Config) { cfg.DrainTimeout = 100 * time.Millisecond })
		var calls, inFlight, most atomic.Int32
		release := make(chan struct{})
		handle := func(context.Context, []*kgo.Record) error {
			most.Store(max(most.Load(), inFlight.Add(1)))
			defer inFlight.Add(-1)
			if calls.Add(1) == 1 {
				<-release
				return errBad
			}
			return nil
		}
		run := func(handle member.Handler, until func() bool) error {
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan error, 1)
			go func() { done <- m.Run(ctx, handle) }()
			eventually(t, "Run is active", until)
			cancel()
			return <-done
		}
		if err := run(handle, func() bool { return calls.Load() == 1 }); !errors.Is(err, member.ErrAbandoned) {
			t.Errorf("Run returned %v, want ErrAbandoned", err)
		}
		for range 3 {
			began := time.Now()
			if err := run(handle, func() bool { return m.Health().Runs && time.Since(began) > 50*time.Millisecond }); err != nil {
				t.Errorf("Run returned %v, want nil", err)
			}
		}
		if n := calls.Load(); n != 1 {
			t.Errorf("the handler was called %d times while the abandoned call ran, want once", n)
		}
		close(release)
		if err := run(handle, func() bool { return calls.Load() > 1 }); err != nil {
			t.Errorf("Run returned %v, want nil", err)
		}
		if most.Load() != 1 {
			t.Errorf("got %d concurrent calls, want 1", most.Load())
		}
	})
}

func TestAMemberIsReadyOnlyDuringRun(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		m := newConsumer(t, cluster, nil)
		eventually(t, "the member owns the partition", func() bool { return m.Health().Owned == 1 })
		if h := m.Health(); h.Ready() || h.State != member.HealthIdle {
			t.Errorf("health before Run is %+v, want idle and unready", h)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- m.Run(ctx, ignore) }()
		eventually(t, "the member is ready", func() bool { return m.Health().Ready() })
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if h := m.Health(); h.Ready() {
			t.Errorf("health after Run is %+v, want unready", h)
		}
	})
}

// Closing the client closes the member, with or without an active Run, and later calls of Run fail.
func TestAMemberWithoutAClientIsClosed(t *testing.T) {
	for name, configure := range map[string]func(*member.Config){"classic": nil, "KIP-848": onKIP848} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := fakeCluster848(t, 1)
				r := startRun(t, cluster, configure, ignore)
				eventually(t, "the member is ready", func() bool { h := r.Health(); return h.Ready() && h.Owned == 1 })
				r.Client().Close()
				for _, err := range []error{r.wait(t), r.Run(t.Context(), ignore)} {
					if !errors.Is(err, kgo.ErrClientClosed) || errors.Is(err, member.ErrClosed) {
						t.Errorf("Run returned %v, want kgo.ErrClientClosed and not ErrClosed", err)
					}
				}
				synctest.Wait() // a leader is resigning until the goroutine of its term has finished
				if h := r.Health(); h.State != member.HealthClosed || h.Ready() || !errors.Is(h.Err, kgo.ErrClientClosed) || r.State() != member.StateClosed {
					t.Errorf("health is %+v and the state is %s, want both closed, with kgo.ErrClientClosed", h, r.State())
				}
				shut(t, r.Member)
				if err := r.Run(t.Context(), ignore); !errors.Is(err, member.ErrClosed) || r.Health().Err != nil {
					t.Errorf("after Close, Run returned %v and health is %+v; want ErrClosed and no error", err, r.Health())
				}
				kinds := r.kinds()
				if last := kinds[len(kinds)-1]; last != member.EventClosed {
					t.Errorf("the last event is %s, want closed", last)
				}

				m := newConsumer(t, cluster, configure)
				eventually(t, "the member has joined", func() bool { h := m.Health(); return h.State == member.HealthIdle })
				m.Client().Close()
				if h := m.Health(); h.State != member.HealthClosed || h.Ready() {
					t.Errorf("health without a Run is %+v, want closed", h)
				}
			})
		})
	}
}

func TestClosedIsTheLastEventIfLeadOutlivesTheClient(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		r := startRun(t, fakeCluster(t, 1), func(cfg *member.Config) {
			cfg.Lead = func(ctx context.Context, _ member.Term) error {
				<-ctx.Done()
				time.Sleep(time.Second)
				return nil
			}
		}, ignore)
		eventually(t, "the member leads", r.Leading)
		r.Client().Close()
		if err := r.wait(t); !errors.Is(err, kgo.ErrClientClosed) {
			t.Errorf("Run returned %v, want kgo.ErrClientClosed", err)
		}
		shut(t, r.Member)
		r.closedAfter(t, member.EventLeadReturned)
	})
}

// A partition that was stopped, or paused for a slow handler, is fetched again when it is lost and
// reassigned.
func TestNoPauseOutlastsAnAssignment(t *testing.T) {
	for name, configure := range map[string]func(*member.Config){
		"stopped": func(cfg *member.Config) {
			cfg.Attempts = 1
			cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.StopPartition }
		},
		"slow": func(cfg *member.Config) { cfg.BufferBytes = 1 },
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := fakeCluster(t, 1)
				produce(t, cluster, 1, 20)
				var calls atomic.Int32
				var book ledger
				r := startRun(t, cluster, configure, func(ctx context.Context, records []*kgo.Record) error {
					if calls.Add(1) == 1 && name == "stopped" {
						return errBad
					}
					if calls.Load() == 1 {
						<-ctx.Done()
						return ctx.Err()
					}
					book.add(records)
					return nil
				}, kgo.FetchMaxPartitionBytes(300))
				eventually(t, "the partition is paused", func() bool { return len(r.Client().PauseFetchPartitions(nil)["t"]) == 1 })
				unknown := cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.UnknownMemberID, Count: -1})
				r.await(t, member.EventLost)
				unknown.Remove()
				eventually(t, "all records are handled", func() bool {
					return book.DistinctIn(0) == 20
				})
				if paused := r.Client().PauseFetchPartitions(nil); len(paused) > 0 {
					t.Errorf("%v are still paused, want none", paused)
				}
			})
		})
	}
}
