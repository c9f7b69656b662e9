package main

import (
	"context"
	"encoding/json"
	"math"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// Two members handle one record at a time, in 200 ms. The two partitions of one member get three
// records per second each, and those of the other get one.
func TestAGroupWithAutoBalance(t *testing.T) {
	slowtest.SkipIfShort(t)
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := cluster{kafkatest.NewCluster(t, kfake.SeedTopics(4, "orders"), kfake.SeedTopics(50, "__consumer_offsets"))}
		ctx, stop := context.WithCancel(context.Background())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		var busy *member.Member
		for _, name := range []string{"calm", "busy"} {
			m, err := member.New(member.Config{Group: "g", Topics: []string{"orders"}, AutoBalance: true, Concurrency: 1, Client: fake.Client(kgo.ClientID(name))})
			if err != nil {
				t.Fatal(err)
			}
			busy = m
			running.Go(func() {
				if err := m.RunUntil(ctx, member.Each(func(context.Context, *kgo.Record) error { time.Sleep(200 * time.Millisecond); return nil })); err != nil {
					t.Errorf("RunUntil returned %v, want nil", err)
				}
			})
		}
		time.Sleep(20 * time.Second)
		fake.run(t, "-o", "wide", "group", "describe", "g", "--partitions").wantStdout("busy").wantNotInStdout("DEMAND")
		fake.run(t, "-o", "json", "group", "describe", "g").wantStdout("busy").wantNotInStdout(`"load"`)
		fake.run(t, "plan", "g", "--weights", "load").wantStderr("reports no load")

		perSecond := []int32{0, 1, 2, 3}
		for _, p := range busy.Partitions() {
			perSecond = append(perSecond, p.Partition, p.Partition)
		}
		producer := fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		running.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(time.Second) {
				for _, p := range perSecond {
					producer.Produce(ctx, &kgo.Record{Topic: "orders", Partition: p}, nil)
				}
			}
		})
		fake.run(t, "group", "explain", "g", "--for", "100s").
			wantStdout("1. FINE").wantStdout("AutoBalance moved partitions off a busy member")

		time.Sleep(time.Minute)
		var described struct{ Data []inspect.Group }
		if err := json.Unmarshal([]byte(fake.run(t, "-o", "json", "group", "describe", "g").stdout), &described); err != nil {
			t.Fatal(err)
		}
		for _, m := range described.Data[0].Members {
			if l := m.Load; l == nil || l.Utilization == nil || math.Abs(*l.Utilization-0.8) > 0.1 {
				t.Errorf("got the load %+v for %s, want a utilization of about 0.8", l, m.ClientID)
			}
		}
		fake.run(t, "group", "describe", "g", "--partitions").wantStdout("DEMAND  CAPACITY  UTILIZATION").wantStdout("200ms")

		fake.run(t, "plan", "g").wantStdout("% of a member's capacity")
		plan, _, _ := planJSON(t, fake, "g", "--add-members", "2")
		if got := plan.Results["balanced"].Stats.MaxLoad; math.Abs(got-60) > 8 {
			t.Errorf("got a highest load of %v with four members, want about 60", got)
		}
		if _, problem, _ := planJSON(t, fake, "g", "--weights", "equal"); problem.Group.Topics[0].Weights != nil {
			t.Errorf("got the weights %v with --weights equal, want none", problem.Group.Topics[0].Weights)
		}
	})
}
