package scenarios

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

const slowOpen = 20 * time.Second

func warmConfig() member.Config {
	cfg := statefulConfig()
	cfg.WarmUp, cfg.HandOver = time.Minute, true
	return cfg
}

// startWarm starts members for a topic of six partitions, and waits until they are balanced.
func startWarm(kafka *membertest.Kafka, store *countStore, names ...string) (members []*membertest.Member) {
	kafka.CreateTopic("t", 6)
	for _, name := range names {
		members = append(members, kafka.StartPartitions(warmConfig(), store.open(name)))
		time.Sleep(2 * slowOpen)
	}
	return members
}

func checkOwned(t *testing.T, want int, members ...*membertest.Member) {
	t.Helper()
	for i, m := range members {
		if got := len(m.Partitions()); got != want {
			t.Errorf("member %d owns %d partitions, want %d", i, got, want)
		}
	}
}

func TestNoRecordWaitsForAWarmUp(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		store := newCountStore(t, slowOpen)
		members := startWarm(kafka, store, "a", "b")
		members = append(members, kafka.StartPartitions(warmConfig(), store.open("c")))
		produced := produceSteadily(kafka, 6, 30*time.Second)
		checkOwned(t, 2, members...)
		if wait := store.takeMaxWait(); wait > time.Second {
			t.Errorf("a record waited %s during the scale-up, want at most 1s", wait)
		}

		before := countEvents(members[2], member.EventAssigned)
		for i, name := range []string{"a2", "b2"} { // the first is the leader
			stopped := make(chan error, 1)
			go func(old *membertest.Member) { stopped <- old.Stop() }(members[i])
			produced += produceSteadily(kafka, 6, 30*time.Second)
			if err := <-stopped; err != nil {
				t.Errorf("RunPartitions returned %v, want nil", err)
			}
			members[i] = kafka.StartPartitions(warmConfig(), store.open(name))
			produced += produceSteadily(kafka, 6, 30*time.Second)
		}
		checkOwned(t, 2, members...)
		if wait := store.takeMaxWait(); wait > time.Second || store.total() != produced {
			t.Errorf("a record waited %s during the deploy and %d were counted, want at most 1s and %d", wait, store.total(), produced)
		}
		if n := countEvents(members[2], member.EventAssigned) - before; n > 2*8 {
			t.Errorf("replacing two members took %d rebalances, want at most 8 each", n)
		}
		for _, h := range store.snapshot() {
			if h.started.IsZero() {
				t.Errorf("%s warmed up %s in vain, want every handler to start", h.name, h.partition)
			}
		}
	})
}

func TestAWarmUpSurvivesOtherRebalancesAndANewLeader(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		store := newCountStore(t, time.Hour) // so that WarmUp expires
		kafka.CreateTopic("other", 1)
		leader := kafka.Start(member.Config{Group: "g", Topics: []string{"other"}}, func(context.Context, []*kgo.Record) error { return nil })
		time.Sleep(5 * time.Second)
		a := startWarm(kafka, newCountStore(t, 0), "a")[0]
		var opens atomic.Int32
		b := kafka.StartPartitions(warmConfig(), func(ctx context.Context, p member.Partition) (member.PartitionHandler, error) {
			opens.Add(1)
			return store.open("b")(ctx, p)
		})
		time.Sleep(20 * time.Second)
		leader.Replan("test")
		time.Sleep(20 * time.Second)
		_ = leader.Stop()
		time.Sleep(15 * time.Second)
		checkOwned(t, 6, a)

		time.Sleep(15 * time.Second)
		checkOwned(t, 3, a, b)
		if opens.Load() != 3 {
			t.Errorf("b opened %d partitions, want 3", opens.Load())
		}
	})
}

func TestAPartitionAssignedDuringItsWarmUpKeepsItsOpenCall(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		store := newCountStore(t, slowOpen)
		a := startWarm(kafka, store, "a")[0]
		var opens atomic.Int32
		b := kafka.StartPartitions(warmConfig(), func(ctx context.Context, p member.Partition) (member.PartitionHandler, error) {
			opens.Add(1)
			return store.open("b")(ctx, p)
		})
		time.Sleep(5 * time.Second)
		_ = a.Close(t.Context()) // without a handover
		time.Sleep(5 * time.Second)
		checkOwned(t, 6, b)

		time.Sleep(slowOpen)
		if n := len(store.snapshot()); n != 12 || opens.Load() != 6 {
			t.Errorf("got %d handlers and %d open calls of b, want 12 and 6", n, opens.Load())
		}
	})
}

func TestACanceledMoveEndsItsWarmUpAndTheNextRestartsIt(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		store := newCountStore(t, 0)
		a := startWarm(kafka, store, "a")[0]
		var opened, canceled atomic.Int32
		b := kafka.StartPartitions(warmConfig(), func(ctx context.Context, p member.Partition) (member.PartitionHandler, error) {
			if n := opened.Add(1); n == 1 || n > 3 {
				return store.open("b")(ctx, p) // the first waits for the others from the same owner
			}
			<-ctx.Done()
			canceled.Add(1)
			return nil, ctx.Err()
		})
		time.Sleep(20 * time.Second)
		checkOwned(t, 6, a)

		if err := b.SetTraits(member.Traits{Draining: true}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		checkOwned(t, 6, a)
		if h := store.snapshot()[6]; canceled.Load() != 2 || !errors.Is(h.cause, member.ErrNotStarted) {
			t.Errorf("%d open calls were canceled and the ready handler was closed with %v, want 2 and ErrNotStarted", canceled.Load(), h.cause)
		}

		if err := b.SetTraits(member.Traits{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second) // less than WarmUp
		checkOwned(t, 3, a, b)
	})
}

func TestAVetoCancelsAWarmUpAndReplanRestartsIt(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 6)
		store, cfg := newCountStore(t, slowOpen), warmConfig()
		var frozen atomic.Bool
		cfg.OnPlan = func(_ context.Context, round member.Rebalance) (assign.Plan, error) {
			if frozen.Load() {
				return assign.Plan{}, member.ErrVeto
			}
			return round.Proposed, nil
		}
		a := kafka.StartPartitions(cfg, store.open("a"))
		time.Sleep(2 * slowOpen)
		b := kafka.StartPartitions(cfg, store.open("b"))
		time.Sleep(slowOpen / 2)
		frozen.Store(true)
		a.Replan("freeze")
		time.Sleep(cfg.WarmUp)
		checkOwned(t, 6, a)

		frozen.Store(false)
		a.Replan("thaw")
		produceSteadily(kafka, 6, 30*time.Second)
		checkOwned(t, 3, a, b)
		if wait := store.takeMaxWait(); wait > time.Second {
			t.Errorf("a record waited %s, want at most 1s", wait)
		}
	})
}

func TestOverlappingScaleUpsEndBalanced(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, assignor := range []assign.Assignor{assign.CooperativeSticky(), assign.Balanced{}, assign.New("by-range", assign.Range().Assign)} {
		t.Run(assignor.Name(), func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 12)
				store, cfg := newCountStore(t, slowOpen), warmConfig()
				cfg.Protocols = []member.Protocol{{Assignor: assignor}}
				members := []*membertest.Member{kafka.StartPartitions(cfg, store.open("a"))}
				time.Sleep(2 * slowOpen)
				for _, name := range []string{"b", "c", "d"} {
					members = append(members, kafka.StartPartitions(cfg, store.open(name)))
					produceSteadily(kafka, 12, 7*time.Second)
				}
				produceSteadily(kafka, 12, 40*time.Second)
				rebalances := countEvents(members[0], member.EventAssigned)
				time.Sleep(30 * time.Second)
				if n := countEvents(members[0], member.EventAssigned) - rebalances; n > 0 {
					t.Errorf("got %d rebalances after the last warm-up was due, want none", n)
				}
				checkOwned(t, 3, members...)
				if wait := store.takeMaxWait(); wait > time.Second {
					t.Errorf("a record waited %s, want at most 1s", wait)
				}
			})
		})
	}
}

func TestABrokenReleaseIsUnreadyAndTakesNoPartition(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		store, errFormat := newCountStore(t, 0), errors.New("unknown snapshot format")
		a := startWarm(kafka, store, "a")[0]
		b := kafka.StartPartitions(warmConfig(), func(context.Context, member.Partition) (member.PartitionHandler, error) { return nil, errFormat })
		time.Sleep(warmConfig().WarmUp + 10*time.Second)
		checkOwned(t, 6, a)
		if h := b.Health(); h.Ready() || h.State != member.HealthStarting || !errors.Is(h.Err, errFormat) || !a.Health().Ready() {
			t.Errorf("got health %q and for the owner %q, want starting with the error of open, and ready", h, a.Health())
		}
	})
}

func TestAColdStartDoesNotWaitForWarmUps(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 6)
		store := newCountStore(t, slowOpen)
		a := kafka.StartPartitions(warmConfig(), store.open("a"))
		time.Sleep(5 * time.Second)
		b := kafka.StartPartitions(warmConfig(), store.open("b"))
		time.Sleep(5 * time.Second)
		checkOwned(t, 3, a, b)
	})
}

func TestAMemberWithoutWarmUpGetsAnOrdinaryMove(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		store := newCountStore(t, slowOpen)
		a := startWarm(kafka, store, "a")[0]
		b := kafka.StartPartitions(statefulConfig(), store.open("b"))
		time.Sleep(5 * time.Second)
		checkOwned(t, 3, a, b)
	})
}

func TestNewRejectsAnUnusableWarmUp(t *testing.T) {
	for want, set := range map[string]func(*member.Config){
		"StopTimeout":                 func(cfg *member.Config) { cfg.StopTimeout = cfg.WarmUp },
		"ConsumerProtocol and WarmUp": func(cfg *member.Config) { cfg.GroupProtocol = member.ConsumerProtocol },
		"eager":                       func(cfg *member.Config) { cfg.Protocols = []member.Protocol{{Assignor: assign.Range()}} },
		"invalid Config.WarmUp":       func(cfg *member.Config) { cfg.WarmUp = -1 },
	} {
		cfg := warmConfig()
		set(&cfg)
		if _, err := member.New(cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("New returned %v, want an error with %q", err, want)
		}
	}
}

// The survivor of a crash is still loading the other's partitions when a broken release joins.
func TestABrokenReleaseTakesNoPartitionThatAStartedMemberIsLoading(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 6)
		cfg := warmConfig()
		cfg.HandOver, cfg.Client = false, []kgo.Opt{rareFetches}
		load := func(ctx context.Context, _ member.Partition) (member.PartitionHandler, error) {
			xtime.Sleep(ctx, 20*time.Second)
			return idleHandler{}, nil
		}
		survivor, stopping := kafka.StartPartitions(cfg, load), kafka.StartPartitions(cfg, load)
		time.Sleep(time.Minute)
		if survivor.Partitions()[0].Partition != 0 { // the assignor takes the highest partitions from a member
			survivor, stopping = stopping, survivor
		}
		_ = stopping.Stop()
		time.Sleep(10 * time.Second)
		kafka.StartPartitions(cfg, func(context.Context, member.Partition) (member.PartitionHandler, error) {
			return nil, errors.New("broken")
		})
		if time.Sleep(time.Minute); survivor.Health().Owned != 6 {
			t.Errorf("the healthy member is %s, want 6 partitions", survivor.Health())
		}
	})
}

type idleHandler struct{}

func (idleHandler) Start(context.Context, member.FencingToken) (int64, error) {
	return member.Committed, nil
}
func (idleHandler) Handle(context.Context, []*kgo.Record) error { return nil }
func (idleHandler) Close(context.Context, error) error          { return nil }
