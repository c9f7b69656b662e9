package features

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// A plain kgo client leads Hooks and a Member, and then leaves. Data travels under each leader.
func TestABalancerExchangesDataWithHooksAndAMember(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, 6), harness.UniqueName(t, "group")
	echo := assign.New("echo", func(g assign.Group) (assign.Plan, error) {
		plan, err := assign.Balanced{}.Assign(g)
		plan.Data = make(map[string][]byte)
		for _, m := range g.Members {
			plan.Data[m.ID] = fmt.Appendf(nil, "%s of %d", m.Data, len(g.Members))
		}
		return plan, err
	})
	protocols := []member.Protocol{{Assignor: echo}}
	startPlain := func() *kgo.Client {
		return harness.NewClient(t, c, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.Balancers(member.Balancer(echo)),
			harness.LongSession, kgo.HeartbeatInterval(200*time.Millisecond))
	}
	plain := startPlain()
	harness.WaitStable(t, c, group, topic, 1, 6)
	hooks := startHooked(t, c, group, []string{topic}, member.HooksConfig{Protocols: protocols, JoinData: func() []byte { return []byte("\xffhooks") }})
	m := harness.StartRunner(t, c, group, topic, harness.NewRecordLog(), func(cfg *member.Config) {
		cfg.Protocols, cfg.JoinData = protocols, func() []byte { return []byte("member") }
	})

	await := func(members int, leads bool) {
		t.Helper()
		want := fmt.Sprintf("%q, %q, %d and %[3]d partitions, leading: %t", fmt.Sprint("\xffhooks of ", members), fmt.Sprint("member of ", members), 6/members, leads)
		harness.Eventually(t, "Hooks and the Member have "+want, func() (bool, string) {
			var last member.Event
			if all := m.All(member.EventAssigned); len(all) > 0 {
				last = all[len(all)-1]
			}
			got := fmt.Sprintf("%q, %q, %d and %d partitions, leading: %t",
				hooks.Last(member.EventAssigned).Data, last.Data, len(hooks.partitions(topic)), m.Health().Owned, hooks.hooks.Leading() || m.Leading())
			return got == want, got
		})
		harness.WaitStable(t, c, group, topic, members, 6)
	}
	await(3, false)
	plain.Close()
	await(2, true)
	startPlain()
	await(3, true)
}

// idleHandler is a partition handler without state, which counts its starts.
type idleHandler struct{ started *atomic.Int32 }

func (h idleHandler) Start(context.Context, member.FencingToken) (int64, error) {
	h.started.Add(1)
	return member.Committed, nil
}

func (idleHandler) Handle(context.Context, []*kgo.Record) error { return nil }

func (idleHandler) Close(context.Context, error) error { return nil }

func TestGroupctlShowsAWarmHandover(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	ctl, topic, group := harness.BuildGroupctl(t, c), harness.NewTopic(t, c, 4), harness.UniqueName(t, "group")
	loaded, started := make(chan struct{}), new(atomic.Int32)
	start := func(name string, open func(context.Context)) *member.Member {
		m, err := member.New(member.Config{Group: group, Topics: []string{topic}, WarmUp: harness.Patience, Client: []kgo.Opt{
			kgo.SeedBrokers(c.Seeds()...), kgo.ClientID(name), harness.LongSession, kgo.HeartbeatInterval(200 * time.Millisecond),
		}})
		if err != nil {
			t.Fatal(err)
		}
		done := make(chan error)
		go func() {
			done <- m.RunPartitions(t.Context(), func(ctx context.Context, _ member.Partition) (member.PartitionHandler, error) {
				open(ctx)
				return idleHandler{started}, nil
			})
		}()
		t.Cleanup(func() { <-done })
		return m
	}
	old := start("old", func(context.Context) {})
	harness.WaitStable(t, c, group, topic, 1, 4)
	harness.Eventually(t, "all partitions have started", func() (bool, string) { // or they would move without a warm-up
		return started.Load() == 4 && old.Health().Ready(), old.Health().String()
	})
	next := start("next", func(ctx context.Context) {
		select {
		case <-loaded:
		case <-ctx.Done():
		}
	})
	var warming inspect.Member
	harness.Eventually(t, "a member warms up", func() (bool, string) {
		var groups []inspect.Group
		a, err := ctl.TryJSON(t, 0, &groups, "group", "describe", group)
		if err != nil {
			return false, err.Error()
		}
		for _, warming = range groups[0].Members {
			if len(warming.WarmUps) > 0 {
				return true, ""
			}
		}
		return false, string(a.Data)
	})
	partitions := warming.WarmUps[0].Partitions
	if warming.ClientID != "next" || len(warming.Assigned) > 0 || len(partitions[0].Partitions) != 2 {
		t.Errorf("got %+v, want the member next to warm up 2 partitions and own none", warming)
	}
	table, err := ctl.Try(t, "group", "describe", group)
	if t.Log(table); err != nil || !strings.Contains(table, "WARMING-UP") {
		t.Errorf("got error %v, want a table with WARMING-UP", err)
	}

	close(loaded)
	harness.Eventually(t, "the partitions have moved", func() (bool, string) { return next.Health().Owned == 2, next.Health().String() })
	after, _ := ctl.Describe(t, group)
	for _, m := range after.Members {
		if m.WarmUps != nil || m.ID == warming.ID && !reflect.DeepEqual(m.Assigned, partitions) {
			t.Errorf("got %+v, want no warm-ups, and %v assigned to next", m, partitions)
		}
	}
	var d explain.Diagnosis
	ctl.Run(t, 0, &d, "group", "explain", group, "--for", "1s")
	t.Log(d.Verdicts[0].Says)
	if len(d.Verdicts) != 1 || d.Verdicts[0].Cause != explain.Fine || !strings.Contains(d.Verdicts[0].Says, "warm handover") {
		t.Errorf("got verdicts %+v, want only %s, for a warm handover", d.Verdicts, explain.Fine)
	}
}
