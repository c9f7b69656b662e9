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

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func onBothGroupProtocols(t *testing.T, test func(*testing.T, *membertest.Kafka, member.GroupProtocol)) {
	for _, protocol := range []member.GroupProtocol{member.ClassicProtocol, member.ConsumerProtocol} {
		t.Run(protocol.String(), func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) { test(t, kafka, protocol) })
		})
	}
}

func TestPartitionStateIsExactThroughADeploy(t *testing.T) {
	slowtest.SkipIfShort(t)
	onBothGroupProtocols(t, func(t *testing.T, kafka *membertest.Kafka, protocol member.GroupProtocol) {
		kafka.CreateTopic("t", 4)
		store, cfg := newCountStore(t, time.Second), statefulConfig()
		cfg.GroupProtocol = protocol
		a := kafka.StartPartitions(cfg, store.open("a"))
		produced := produceSteadily(kafka, 4, 10*time.Second)
		b := kafka.StartPartitions(cfg, store.open("b"))
		produced += produceSteadily(kafka, 4, 20*time.Second)
		if err := a.Stop(); err != nil {
			t.Errorf("RunPartitions returned %v, want nil", err)
		}
		produced += produceSteadily(kafka, 4, 10*time.Second)
		b.WaitCommitted()

		if got := store.total(); got != produced {
			t.Errorf("counted %d records, want %d", got, produced)
		}
		shutDown := 0
		for _, h := range store.snapshot() {
			if h.name == "a" && (!errors.Is(h.cause, member.ErrRevoked) || h.closeErr != nil) {
				t.Errorf("%s was closed with cause %v and context error %v, want ErrRevoked and a live context", h.partition, h.cause, h.closeErr)
			}
			if errors.Is(h.cause, member.ErrClosed) {
				shutDown++
			}
		}
		if shutDown != 2 {
			t.Errorf("%d handlers were closed with ErrClosed, want the 2 that remained on a", shutDown)
		}
	})
}

func TestAStaticReplacementGetsAHigherToken(t *testing.T) {
	onBothGroupProtocols(t, func(t *testing.T, kafka *membertest.Kafka, protocol member.GroupProtocol) {
		kafka.CreateTopic("t", 2) // empty, so only the token is committed
		store, cfg := newCountStore(t, 0), statefulConfig(kgo.InstanceID("i"))
		cfg.GroupProtocol = protocol
		for range 3 {
			m := kafka.StartPartitions(cfg, store.open("i"))
			time.Sleep(10 * time.Second)
			_ = m.Stop()
		}
		started := 0
		for _, h := range store.snapshot() { // the store compares the tokens
			if h.token > 0 {
				started++
			}
		}
		if started != 6 {
			t.Errorf("%d handlers started, want 6", started)
		}
	})
}

func TestAnEmptyPartitionStartsAfterItsFirstOffsetLookupFailed(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		fault := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.NotLeaderForPartition, Count: -1})
		time.AfterFunc(8*time.Second, fault.Remove)
		m := kafka.StartPartitions(statefulConfig(), newCountStore(t, 0).open("a"))
		if time.Sleep(30 * time.Second); !m.Health().Ready() {
			t.Errorf("got %s, want a ready member", m.Health())
		}
	})
}

func TestAFailedCloseSkipsTheFinalCommit(t *testing.T) {
	for name, closeErr := range map[string]error{"succeeds": nil, "fails": errors.New("disk full")} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				store, cfg := newCountStore(t, 0), statefulConfig()
				cfg.CommitInterval = time.Hour
				var duringClose int64
				closing, checked := make(chan struct{}), make(chan struct{})
				store.onClose = func(context.Context) error {
					close(closing)
					<-checked
					return closeErr
				}
				m := kafka.StartPartitions(cfg, store.open("a"))
				time.Sleep(10 * time.Second)
				kafka.Produce("t", "1")
				time.Sleep(time.Second) // the first commit does not wait for the interval
				kafka.Produce("t", "2", "3")
				time.Sleep(time.Second)
				before := kafka.Committed("g", "t")[0]

				go func() { _ = m.Stop() }()
				<-closing
				duringClose = kafka.Committed("g", "t")[0]
				close(checked)
				_ = m.Wait()

				want := int64(3)
				if closeErr != nil {
					want = before
				}
				if got := kafka.Committed("g", "t")[0]; before == 3 || duringClose != before || got != want {
					t.Errorf("committed %d before, %d during and %d after Close; want less than 3, the same, and %d", before, duringClose, got, want)
				}
			})
		})
	}
}

func TestStartupFailuresAreRetriedWithoutARebalance(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 2)
		store := newCountStore(t, 0)
		var openFails, startFails atomic.Bool
		openFails.Store(true)
		errDown := errors.New("the database is down")
		store.onOpen = func(p member.Partition) error {
			if p.Number == 0 && openFails.Load() {
				return errDown
			}
			return nil
		}
		store.onStart = func(context.Context) error {
			if startFails.Load() {
				panic(errDown)
			}
			return nil
		}
		m := kafka.StartPartitions(statefulConfig(), store.open("a"))
		produced := produceSteadily(kafka, 2, 15*time.Second)
		rebalances := countEvents(m, member.EventAssigned)
		if h := m.Health(); !errors.Is(h.Err, errDown) || m.Partitions()[0].Blocked != member.BlockedByStart || store.total() != produced/2 {
			t.Errorf("got health %v and %d records, want the error of open and the %d records of the other partition", h, store.total(), produced/2)
		}

		startFails.Store(true)
		openFails.Store(false)
		time.Sleep(30 * time.Second)
		if _, ok := errors.AsType[*member.PanicError](m.Health().Err); !ok {
			t.Errorf("got health %v, want the panic of Start", m.Health())
		}

		startFails.Store(false)
		time.Sleep(30 * time.Second)
		if h := m.Health(); h.Err != nil || store.total() != produced || countEvents(m, member.EventAssigned) != rebalances {
			t.Errorf("got health %v, %d records and %d rebalances; want no error, %d and %d", h, store.total(), countEvents(m, member.EventAssigned), produced, rebalances)
		}
	})
}

func TestASlowStartupDelaysNoRebalanceAndIsNoStall(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, slow := range []string{"open", "Start"} {
		t.Run(slow, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 2)
				produceSteadily(kafka, 2, time.Second)
				store, cfg := newCountStore(t, 0), statefulConfig()
				cfg.StallTimeout, cfg.OnStall = 5*time.Second, member.StallLeave
				if slow == "open" {
					store.openTime = time.Hour
				} else {
					store.onStart = func(ctx context.Context) error {
						<-ctx.Done()
						return ctx.Err()
					}
				}
				a := kafka.StartPartitions(cfg, store.open("a"))
				time.Sleep(2 * time.Minute)
				b := kafka.Start(statefulConfig(), func(context.Context, []*kgo.Record) error { return nil })
				time.Sleep(5 * time.Second)

				if len(b.Handled()) != 2 || countEvents(a, member.EventStalled) > 0 {
					t.Errorf("b handled %d records and a stalled %d times, want 2 and 0", len(b.Handled()), countEvents(a, member.EventStalled))
				}
				if p := a.Partitions(); len(p) != 1 || p[0].Blocked != member.BlockedByStart {
					t.Errorf("a has partitions %+v, want one that is blocked by its start", p)
				}
				if err := a.Stop(); err != nil {
					t.Errorf("RunPartitions returned %v, want nil", err)
				}
				for _, h := range store.snapshot() {
					if !errors.Is(h.cause, member.ErrNotStarted) {
						t.Errorf("%s was closed with %v, want ErrNotStarted", h.partition, h.cause)
					}
				}
			})
		})
	}
}

func TestStartTimeoutReleasesAPartitionWhoseOpenHangs(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 2)
		cfg := statefulConfig()
		cfg.StartTimeout, cfg.OnStall = 10*time.Second, member.StallRelease
		healthy := kafka.StartPartitions(cfg, newCountStore(t, 0).open("a"))
		hung := kafka.StartPartitions(cfg, newCountStore(t, time.Hour).open("b"))
		time.Sleep(30 * time.Second)
		checkOwned(t, 2, healthy)
		if h := hung.Health(); h.Ready() || !errors.Is(h.Err, member.ErrStalled) {
			t.Errorf("got health %q, want unready with ErrStalled", h)
		}
	})
}

func TestAnExpiredLeaseReplacesTheHandler(t *testing.T) {
	onBothGroupProtocols(t, func(t *testing.T, kafka *membertest.Kafka, protocol member.GroupProtocol) {
		kafka.CreateTopic("t", 1)
		store, cfg := newCountStore(t, 0), statefulConfig()
		cfg.GroupProtocol = protocol
		m := kafka.StartPartitions(cfg, store.open("a"))
		produced := produceSteadily(kafka, 1, 10*time.Second)

		kafka.Hang()
		time.Sleep(42 * time.Second) // past the lease, within the session
		if h := store.snapshot()[0]; !errors.Is(h.cause, member.ErrLost) || h.closeErr == nil {
			t.Errorf("the handler was closed with cause %v and context error %v, want ErrLost and a canceled context", h.cause, h.closeErr)
		}
		kafka.Recover()
		produced += produceSteadily(kafka, 1, 10*time.Second)
		m.WaitCommitted()
		if got := store.total(); got != produced {
			t.Errorf("counted %d records, want %d", got, produced)
		}
	})
}

func TestRunPartitionsRejectsOptionsThatBreakPartitionState(t *testing.T) {
	for field, set := range map[string]func(*member.Config){
		"ByKey":       func(cfg *member.Config) { cfg.Order = member.ByKey },
		"RetryDelays": func(cfg *member.Config) { cfg.RetryDelays = []time.Duration{time.Second} },
		"ReplayTopic": func(cfg *member.Config) { cfg.ReplayTopic = "g.replay" },
	} {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
			cfg := statefulConfig()
			set(&cfg)
			if err := kafka.StartPartitions(cfg, newCountStore(t, 0).open("a")).Wait(); err == nil || !strings.Contains(err.Error(), field) {
				t.Errorf("RunPartitions returned %v, want an error about %s", err, field)
			}
		})
	}
}
