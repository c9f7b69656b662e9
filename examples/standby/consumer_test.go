package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// The longest that a record may wait.
const (
	afterLoss    = 25 * time.Second
	afterRestart = 8 * time.Second
	inWarmMove   = 4 * time.Second
)

var orders = []string{"orders"}

// onlyInFull skips a variation of a test that runs by default.
func onlyInFull(t *testing.T) {
	if os.Getenv("GROUPKIT_FULL") == "" {
		t.Skip("runs in `make full`")
	}
}

func TestStandbyTakesOverFromALostMember(t *testing.T) {
	for _, leader := range []bool{false, true} {
		for _, replaced := range []bool{false, true} {
			t.Run(fmt.Sprintf("leader=%t,replaced=%t", leader, replaced), func(t *testing.T) {
				if leader != replaced {
					onlyInFull(t)
				}
				inGroup(t, 12, orders, func(g *testGroup) {
					g.boot(4)
					g.kill(g.find(leader))
					g.run(10 * time.Second)
					if replaced {
						g.start("new", "")
					}
					g.run(settleTime)
					g.requireSettled(afterLoss)
				})
			})
		}
	}
}

func TestStandbyTakesOverFromALostRack(t *testing.T) {
	inGroup(t, 12, orders, func(g *testGroup) {
		g.boot(6, "a", "b", "c")
		g.kill(g.pods[0], g.pods[3])
		g.run(settleTime)
		g.requireSettled(afterLoss)
	})
}

func TestStandbyTakesOverFromARestartedMember(t *testing.T) {
	for _, leader := range []bool{false, true} {
		t.Run(fmt.Sprintf("leader=%t", leader), func(t *testing.T) {
			inGroup(t, 12, orders, func(g *testGroup) {
				g.boot(4)
				p := g.find(leader)
				g.kill(p)
				g.run(2 * time.Second)
				g.start(p.name, "")
				g.run(settleTime)
				g.requireSettled(afterRestart)
			})
		})
	}
}

// Kafka, unlike kfake, does not rebalance by itself when a static member restarts with other JoinData.
func TestStandbyIsRequestedByANewProcess(t *testing.T) {
	inGroup(t, 1, orders, func(g *testGroup) {
		g.boot(1)
		if !strings.Contains(g.log.String(), "a standby may be ready") {
			g.t.Error("a new process with partitions requested no rebalance, want one")
		}
	})
}

// The leader first gives such a partition to the member that is warming it up, which costs two more heartbeats.
func TestStandbyTakesOverDuringAWarmUp(t *testing.T) {
	onlyInFull(t)
	inGroup(t, 12, orders, func(g *testGroup) {
		g.boot(3)
		g.start("new", "")
		g.run(6 * time.Second)
		g.kill(g.find(false))
		g.run(settleTime)
		g.requireSettled(afterLoss + 6*time.Second)
	})
}

func TestStandbyThatStartsSlowlyIsBalancedLater(t *testing.T) {
	inGroup(t, 4, orders, func(g *testGroup) {
		g.startTime = 20 * time.Second
		g.start("first", "")
		g.run(loadTime + 6*time.Second)
		g.start("second", "") // while all partitions are loaded, and none has started
		g.run(settleTime)
		g.requireSettled(loadTime + g.startTime + inWarmMove)
	})
}

func TestStandbysStayPutAndFresh(t *testing.T) {
	inGroup(t, 11, orders, func(g *testGroup) {
		g.boot(5, "a", "b")
		// Late joiners can replace standbys, which one rebalance checks after WarmUp.
		g.run(time.Minute)
		if got := g.take(); got.wait > time.Second || got.loads > 0 || got.rebalances > 1 {
			g.t.Errorf("a new group had %+v, want no wait over 1s, no further loads and at most one rebalance", got)
		}
		g.run(settleTime)
		if got := g.requireSettled(time.Second); got.loads+got.rebalances > 0 {
			g.t.Errorf("an idle group had %+v, want no loads or rebalances", got)
		}
		for range 5 {
			g.find(true).member.Replan("test")
			g.run(14 * time.Second)
		}
		g.run(loadTime)
		if got := g.requireSettled(time.Second); got.loads > 0 || got.rebalances != 5 {
			g.t.Errorf("got %+v, want 5 rebalances without a load", got)
		}
	})
}

func TestStandbysSpreadInAScaleOut(t *testing.T) {
	inGroup(t, 12, orders, func(g *testGroup) {
		g.boot(2)
		for i := range 4 {
			g.start(fmt.Sprint("new-", i), "")
		}
		g.run(settleTime, func() {
			if n := g.uncovered(); n > 0 {
				g.t.Fatalf("%d partitions have one copy, want a moving standby to stay until its successor is loaded", n)
			}
		})
		g.requireSettled(inWarmMove)
		for _, p := range g.pods {
			if got := p.cache.report().Loaded; len(got) > 3 {
				g.t.Errorf("%s has the standbys %v, want about 2", p.name, got)
			}
		}
	})
}

func TestStandbysOutlastAStuckRollout(t *testing.T) {
	inGroup(t, 6, orders, func(g *testGroup) {
		g.boot(2)
		stuck := g.start("new", "")
		stuck.broken.Store(true)
		requireCovered := func() {
			if n := g.uncovered(); n > 0 {
				g.t.Fatalf("%d partitions have one copy, want each copy to stay until its replacement is loaded", n)
			}
		}
		g.run(settleTime, requireCovered)
		g.t.Logf("while stuck: %d rebalances", g.take().rebalances)
		stuck.broken.Store(false)
		g.run(2*settleTime, requireCovered)
		g.requireSettled(inWarmMove)
	})
}

// A member without partitions has no warm-up whose end would tell the leader that it has loaded its standbys.
func TestStandbyThatWasReplacedIsDropped(t *testing.T) {
	inGroup(t, 1, orders, func(g *testGroup) {
		g.boot(2, "a")
		g.start("remote", "b")
		g.run(settleTime)
		if got := g.requireSettled(inWarmMove); got.rebalances != 2 {
			g.t.Errorf("got %d rebalances, want one for the join and one that releases the copy", got.rebalances)
		}
	})
}

func TestStandbyTakesOverWhileItDrains(t *testing.T) {
	inGroup(t, 6, orders, func(g *testGroup) {
		g.boot(2)
		g.kill(g.pods[0])
		g.start("new-0", "")
		g.start("new-1", "")
		g.terminate(g.pods[0])
		g.run(settleTime)
		g.requireSettled(afterLoss)
	})
}

// A member that exits takes its standbys along, so those can be missing until their successors are loaded.
func TestStandbysCoverADeploy(t *testing.T) {
	inGroup(t, 12, orders, func(g *testGroup) {
		g.boot(4)
		var samples, uncovered float64
		sample := func() {
			samples++
			uncovered += float64(g.uncovered())
		}
		for i, old := range slices.Clone(g.pods) {
			g.start(fmt.Sprint("new-", i), "")
			g.run(10*time.Second, sample)
			g.terminate(old)
			g.run(loadTime+10*time.Second, sample)
		}
		g.t.Logf("on average, %.1f partitions had one copy", uncovered/samples)
		if uncovered/samples > 1 {
			g.t.Error("want at most 1")
		}
		g.run(settleTime)
		if got := g.requireSettled(inWarmMove); got.loads > 4*12 {
			g.t.Errorf("got %d loads, want at most 4 per partition", got.loads)
		}
	})
}

func TestStandbysKeepJoinedTopicsTogether(t *testing.T) {
	inGroup(t, 8, []string{"orders", "payments"}, func(g *testGroup) {
		g.boot(4)
		g.kill(g.find(true))
		g.start("new", "")
		g.run(settleTime, func() {
			owners := make(map[int32]*pod)
			for _, p := range g.pods {
				for _, status := range p.member.Partitions() {
					if other := owners[status.Partition]; other != nil && other != p {
						g.t.Fatalf("%s and %s own number %d, want one owner", other.name, p.name, status.Partition)
					}
					owners[status.Partition] = p
				}
			}
		})
		g.requireSettled(afterLoss)
	})
}

func TestStandbysYieldToACustomAssignor(t *testing.T) {
	onlyInFull(t)
	inGroup(t, 12, orders, func(g *testGroup) {
		g.configure = func(config *member.Config) {
			config.Protocols = []member.Protocol{{Assignor: assign.New("custom", assign.RoundRobin().Assign)}}
		}
		g.boot(4)
		g.kill(g.pods[1])
		g.run(settleTime)
		g.requireSettled(afterLoss)
		for i, p := range g.pods {
			for _, status := range p.member.Partitions() {
				if int(status.Partition)%3 != i {
					g.t.Errorf("%s owns partition %d, want the round-robin plan", p.name, status.Partition)
				}
			}
		}
	})
}

func TestStandbysOutlastExpiredLeases(t *testing.T) {
	inGroup(t, 6, orders, func(g *testGroup) {
		g.boot(3)
		g.cluster.Refuse()
		time.Sleep(30 * time.Second)
		g.cluster.Recover()
		g.run(settleTime)
		g.requireSettled(afterLoss)
	})
}

func TestStandbysFollowARecreatedTopic(t *testing.T) {
	onlyInFull(t)
	inGroup(t, 6, orders, func(g *testGroup) {
		g.boot(3)
		if _, err := kadm.NewClient(g.client).DeleteTopic(g.t.Context(), "orders"); err != nil {
			g.t.Fatal(err)
		}
		g.createTopics()
		g.run(settleTime)
		g.take()
		g.kill(g.find(false))
		g.run(settleTime)
		g.requireSettled(afterLoss)
	})
}

func TestStandbysPastTheLimitAreReported(t *testing.T) {
	inGroup(t, 6, orders, func(g *testGroup) {
		g.limit = 2
		g.boot(2)
		if want := "partitions=2 limit_per_member=2"; !strings.Contains(g.log.String(), want) {
			g.t.Errorf("the log lacks a warning with %q", want)
		}
		g.start("new-0", "")
		g.start("new-1", "")
		g.run(settleTime)
		g.requireSettled(inWarmMove)
	})
}

func TestStandbysJoinAGroupThatHasNone(t *testing.T) {
	inGroup(t, 6, orders, func(g *testGroup) {
		config := newConfig("group", orders, slog.New(slog.DiscardHandler))
		config.Client = append(config.Client, g.cluster.Client()...)
		old, err := member.New(config)
		if err != nil {
			g.t.Fatal(err)
		}
		ctx, stop := context.WithCancel(g.t.Context())
		stopped := make(chan error, 1)
		go func() {
			stopped <- old.RunPartitions(ctx, func(ctx context.Context, p member.Partition) (member.PartitionHandler, error) {
				s := &testState{group: g, pod: &pod{name: "old"}, key: key{p, member.TopicID(ctx)}}
				return plainHandler{s}, s.Sync(ctx)
			})
		}()
		g.boot(0)
		g.start("new-0", "")
		g.start("new-1", "")
		g.run(2 * loadTime)
		stop()
		g.run(settleTime)
		g.requireSettled(inWarmMove)
		if err := <-stopped; err != nil {
			g.t.Errorf("the old member returned %v, want nil", err)
		}
	})
}

type plainHandler struct{ state }

func (h plainHandler) Close(context.Context, error) error {
	h.Discard()
	return nil
}

func TestStandbysRejectUnsupportedSettings(t *testing.T) {
	inGroup(t, 1, orders, func(g *testGroup) {
		for setting, change := range map[string]func(*member.Config){
			"WarmUp":       func(c *member.Config) { c.WarmUp = 0 },
			"JoinData":     func(c *member.Config) { c.JoinData = report{}.encode },
			"Hold":         func(c *member.Config) { c.Hold.For = time.Minute },
			"ConsumeRegex": func(c *member.Config) { c.Client = append(c.Client, kgo.ConsumeRegex()) },
		} {
			config := newConfig("group", orders, slog.New(slog.DiscardHandler))
			config.Client = append(config.Client, g.cluster.Client()...)
			change(&config)
			c, err := newConsumer(config, maxStandbys, nil)
			if err == nil {
				_ = c.member.Close(g.t.Context())
			}
			if err == nil || !strings.Contains(err.Error(), setting) {
				g.t.Errorf("got the error %v, want one that names %s", err, setting)
			}
		}
	})
}

// The member starts to join before member.New returns.
func TestStandbyHooksDoNotNeedTheMember(t *testing.T) {
	c := &consumer{cache: newCache(nil, time.Minute, slog.Default()), replans: make(chan string, 1)}
	c.onAssigned(member.Event{Data: report{}.encode(), Assigned: []assign.TopicPartitions{{Topic: "orders", Partitions: []int32{0}}}})
	if len(c.replans) != 1 {
		t.Error("no rebalance is requested, want one")
	}
}
