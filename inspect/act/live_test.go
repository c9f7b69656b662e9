package act_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

const liveParts = 6

// liveGroup is a running group that counts how often each record is processed.
type liveGroup struct {
	fake    *kafkatest.Cluster
	client  *kgo.Client
	members []*member.Member

	mu      sync.Mutex
	handled map[int32]map[int64]int
}

// newLiveGroup starts the group "workers" and a continuous producer on
// "orders".
func newLiveGroup(t *testing.T, configs ...member.Config) *liveGroup {
	t.Helper()
	g := &liveGroup{fake: kafkatest.NewCluster(t, kfake.SeedTopics(liveParts, "orders")), handled: map[int32]map[int64]int{}}
	g.client = g.fake.NewClient(t)
	for _, cfg := range configs {
		cfg.Group, cfg.Topics, cfg.Client = "workers", []string{"orders"}, append(cfg.Client, g.fake.Client()...)
		m, err := member.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		g.members = append(g.members, m)
		ended := make(chan error, 1)
		go func() {
			ended <- m.RunUntil(context.Background(), member.Each(func(_ context.Context, r *kgo.Record) error {
				time.Sleep(10 * time.Millisecond)
				g.mu.Lock()
				defer g.mu.Unlock()
				if g.handled[r.Partition] == nil {
					g.handled[r.Partition] = map[int64]int{}
				}
				g.handled[r.Partition][r.Offset]++
				return nil
			}))
		}()
		t.Cleanup(func() {
			if err := errors.Join(m.Close(context.Background()), <-ended); err != nil {
				t.Error(err)
			}
		})
	}
	producer := g.fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DefaultProduceTopic("orders"))
	ctx, stop := context.WithCancel(context.Background())
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for ; ctx.Err() == nil; time.Sleep(500 * time.Millisecond) {
			for p := range int32(liveParts) {
				producer.ProduceSync(ctx, &kgo.Record{Partition: p})
			}
		}
	}()
	t.Cleanup(func() { stop(); <-stopped })
	time.Sleep(30 * time.Second)
	return g
}

// times returns how often a record was processed.
func (g *liveGroup) times(partition int32, offset int64) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.handled[partition][offset]
}

func (g *liveGroup) owned() (all []string) {
	for _, m := range g.members {
		var own []int32
		for _, p := range m.Partitions() {
			own = append(own, p.Partition)
		}
		all = append(all, fmt.Sprint(own))
	}
	return all
}

func plannedLive(t *testing.T, actor *act.Actor, position act.Position) (plan inspect.Answer[*act.Reset]) {
	t.Helper()
	plan, err := actor.PlanReset(t.Context(), "workers", position)
	if err == nil {
		plan, err = actor.PlanLive(t.Context(), plan)
	}
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

func TestResetLive(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, protocol := range map[string]member.Protocol{
		"cooperative":        {Assignor: assign.Balanced{}},
		"cooperative-sticky": {Assignor: assign.Balanced{}, Name: "cooperative-sticky"},
		"eager":              {Assignor: assign.Balanced{}, Name: "range"},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cfg := member.Config{HooksConfig: member.HooksConfig{Protocols: []member.Protocol{protocol}}}
				busy := cfg
				busy.Traits = member.Traits{Capacity: 2}
				g := newLiveGroup(t, cfg, busy, cfg)
				actor := act.New(g.client)
				owned := g.owned()
				plan := plannedLive(t, actor, act.ToOffset(10))
				var saved act.SavedOffsets
				began := time.Now()
				answer, err := actor.ResetLive(t.Context(), plan, func(before act.SavedOffsets) error { saved = before; return nil })
				if err != nil || len(answer.Errors) > 0 || !answer.Data.Done {
					t.Fatalf("got %v, %+v, want a completed reset", err, answer)
				}
				t.Logf("the group was paused for %s at most", time.Since(began))
				if len(saved.Offsets) != liveParts {
					t.Errorf("got saved offsets %+v, want one per partition", saved)
				}
				time.Sleep(20 * time.Second)
				if now := g.owned(); !slices.Equal(now, owned) {
					t.Errorf("got assignments %v after the reset, want %v as before", now, owned)
				}
				for _, row := range answer.Data.Partitions {
					if row.From.Offset < 40 || *row.Again != row.From.Offset-10 {
						t.Errorf("got row %+v from offset %s, want From at least 40 and Again = From-10", row, row.From)
					}
					for _, at := range []int64{0, 9, 10, 11, row.From.Offset - 1, row.From.Offset, row.From.Offset + 5} {
						want := 1
						if at >= 10 && at < row.From.Offset {
							want = 2
						}
						if got := g.times(row.Partition, at); got != want {
							t.Errorf("%s-%d: offset %d was handled %d times, want %d; the group was at %s", row.Topic, row.Partition, at, got, want, row.From)
						}
					}
				}

				undo, err := actor.PlanUndo(t.Context(), saved)
				if err == nil {
					undo, err = actor.PlanLive(t.Context(), undo)
				}
				if err == nil {
					undo, err = actor.ResetLive(t.Context(), undo, save)
				}
				if err != nil || !undo.Data.Done {
					t.Fatalf("undo: got %v, %+v, want a completed reset", err, undo)
				}
				time.Sleep(20 * time.Second)
				for _, row := range answer.Data.Partitions {
					if before, from := g.times(row.Partition, row.From.Offset-1), g.times(row.Partition, row.From.Offset); before != 2 || from != 2 {
						t.Errorf("%s-%d: after the undo, the records before and at offset %s were processed %d and %d times, want 2 and 2", row.Topic, row.Partition, row.From, before, from)
					}
				}
			})
		})
	}
}

func TestResetLiveRejectsUnpausableGroups(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, c := range map[string]struct {
		cfg  member.Config
		join []kgo.Opt
		why  string
	}{
		"KIP-848":            {cfg: member.Config{GroupProtocol: member.ConsumerProtocol}, why: "KIP-848"},
		"sticky":             {cfg: member.Config{HooksConfig: member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.Balanced{}, Name: "sticky"}}}}, why: `"sticky"`},
		"a plain kgo client": {cfg: member.Config{HooksConfig: member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.Balanced{}, Name: "cooperative-sticky"}}}}, join: []kgo.Opt{kgo.ClientID("other")}, why: "other-"},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				g := newLiveGroup(t, c.cfg)
				if c.join != nil {
					other := g.fake.NewClient(t, append(c.join, kgo.ConsumerGroup("workers"), kgo.ConsumeTopics("orders"))...)
					defer other.Close()
					time.Sleep(30 * time.Second)
				}
				actor := act.New(g.client)
				generation := g.generation(t)
				plan := plannedLive(t, actor, act.ToStart())
				if len(plan.Errors) != 1 || plan.Errors[0].Code != act.CodeCannotPause || !strings.Contains(plan.Errors[0].Message, c.why) {
					t.Errorf("got plan errors %v, want CANNOT_PAUSE mentioning %q", plan.Errors, c.why)
				}
				plan.Errors = nil // simulate an outdated plan
				_, err := actor.ResetLive(t.Context(), plan, func(act.SavedOffsets) error {
					t.Error("save was called, want the reset rejected first")
					return nil
				})
				if err == nil || !strings.Contains(err.Error(), c.why) {
					t.Errorf("ResetLive returned %v, want an error mentioning %q", err, c.why)
				}
				time.Sleep(30 * time.Second)
				if now := g.generation(t); now != generation {
					t.Errorf("got generation %d, want %d unchanged", now, generation)
				}
			})
		})
	}
}

func (g *liveGroup) generation(t *testing.T) int32 {
	t.Helper()
	_, generation := g.members[0].Client().GroupMetadata()
	return generation
}

// A group without members needs no pause.
func TestResetLiveWithoutMembers(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		_, client, _ := newFilledGroup(t)
		actor := act.New(client)
		answer, err := actor.ResetLive(t.Context(), plannedLive(t, actor, act.ToStart()), save)
		if err != nil || !answer.Data.Done {
			t.Errorf("got %v, %+v, want a completed reset", err, answer)
		}
		if got := offsetsOf(t, client); !slices.Equal(got, []string{"orders-0:0", "orders-1:0", "returns-0:0"}) {
			t.Errorf("got offsets %v, want 0 in all three partitions", got)
		}
	})
}

func TestResetWithNilSave(t *testing.T) {
	for name, reset := range map[string]func(*act.Actor, context.Context, inspect.Answer[*act.Reset], func(act.SavedOffsets) error) (inspect.Answer[*act.Reset], error){
		"without members": (*act.Actor).Reset,
		"live":            (*act.Actor).ResetLive,
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				var client *kgo.Client
				if name == "live" {
					client = newLiveGroup(t, member.Config{}, member.Config{}).client
				} else {
					_, client, _ = newFilledGroup(t)
				}
				actor := act.New(client)
				answer, err := reset(actor, t.Context(), plannedLive(t, actor, act.ToStart()), nil)
				if err != nil || !answer.Data.Done {
					t.Errorf("got %v, %+v, want a completed reset", err, answer)
				}
			})
		})
	}
}

// If the offsets cannot be saved, the members resume where they were.
func TestResetLiveChangesNothingIfSaveFails(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		g := newLiveGroup(t, member.Config{}, member.Config{})
		actor := act.New(g.client)
		_, err := actor.ResetLive(t.Context(), plannedLive(t, actor, act.ToStart()), func(act.SavedOffsets) error { return errors.New("the disk is full") })
		if err == nil || !strings.Contains(err.Error(), "the disk is full; nothing was changed") {
			t.Errorf("got error %v, want the save error and that nothing was changed", err)
		}
		time.Sleep(20 * time.Second)
		if n := g.times(0, 5); n != 1 {
			t.Errorf("offset 5 was processed %d times, want 1", n)
		}
		committed, err := kadm.NewClient(g.client).FetchOffsets(t.Context(), "workers")
		if o, ok := committed.Lookup("orders", 0); err != nil || !ok || o.At < 100 {
			t.Errorf("got error %v and commit %+v, want offset 100 or later", err, o)
		}
	})
}

// The second reset starts at each phase of the first, with a plan from before it.
func TestOnlyOneConcurrentLiveResetSucceeds(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, delay := range []time.Duration{0, time.Millisecond, 300 * time.Millisecond, 700 * time.Millisecond} {
		t.Run(delay.String(), func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				g := newLiveGroup(t, member.Config{}, member.Config{})
				targets := []int64{10, 30}
				errs := make([]error, len(targets))
				var resets sync.WaitGroup
				for i, to := range targets {
					actor := act.New(g.fake.NewClient(t))
					plan := plannedLive(t, actor, act.ToOffset(to))
					resets.Go(func() {
						time.Sleep(time.Millisecond + time.Duration(i)*delay)
						_, errs[i] = actor.ResetLive(t.Context(), plan, nil)
					})
				}
				resets.Wait()
				winner := slices.Index(errs, nil)
				if winner < 0 || errs[1-winner] == nil || !strings.Contains(errs[1-winner].Error(), "another live reset") {
					t.Fatalf("got errors %v, want one success and one error about the other reset", errs)
				}
				time.Sleep(20 * time.Second)
				if to := targets[winner]; g.times(0, to-1) != 1 || g.times(0, to) != 2 {
					t.Errorf("offsets %d and %d were handled %d and %d times, want 1 and 2", to-1, to, g.times(0, to-1), g.times(0, to))
				}
			})
		})
	}
}

func TestLiveShiftCountsFromThePause(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		g := newLiveGroup(t, member.Config{})
		actor := act.New(g.client)
		for range 2 { // the second plan starts from a commit of the first reset
			plan := plannedLive(t, actor, act.ShiftBy(-2))
			time.Sleep(20 * time.Second)
			answer, err := actor.ResetLive(t.Context(), plan, nil)
			if err != nil {
				t.Fatal(err)
			}
			for i, row := range answer.Data.Partitions {
				if row.From.Offset <= plan.Data.Partitions[i].From.Offset || row.To.Offset != row.From.Offset-2 || !row.Done {
					t.Errorf("got a reset from %s to %s, want 2 back from an offset after the plan's %s", row.From, row.To, plan.Data.Partitions[i].From)
				}
			}
		}
	})
}

func TestUnfinishedLiveResetSaysWhy(t *testing.T) {
	for want, canceled := range map[string]bool{"canceled; nothing was changed": true, "did not release their partitions": false} {
		t.Run(want, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				// The member learns of the rebalance only with its next heartbeat.
				g := newLiveGroup(t, member.Config{Client: []kgo.Opt{kgo.HeartbeatInterval(13 * time.Second)}})
				actor := act.New(g.client)
				plan := plannedLive(t, actor, act.ToStart())
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				if canceled {
					time.AfterFunc(time.Second/2, cancel)
				}
				if _, err := actor.ResetLive(ctx, plan, nil); err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("got error %v, want %q", err, want)
				}
			})
		})
	}
}
