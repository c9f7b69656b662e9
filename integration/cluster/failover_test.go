package cluster_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/member"
)

// This test is the sample in docs/library/real-kafka.md. To use it in your module, copy the file
// and delete the call of cluster.Full.
func TestGroupSurvivesItsCoordinator(t *testing.T) {
	cluster.Full(t)
	kafka := cluster.Start(t) // three brokers, removed when the test ends
	seeds := kgo.SeedBrokers(kafka.Seeds()...)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	waitFor := func(what string, done func() bool) {
		t.Helper()
		for !done() {
			if ctx.Err() != nil {
				t.Fatalf("timed out waiting for %s", what)
			}
			time.Sleep(100 * time.Millisecond)
		}
	}

	client, err := kgo.NewClient(seeds, kgo.DefaultProduceTopic("orders"))
	must(err)
	defer client.Close()
	admin := kadm.NewClient(client)
	_, err = admin.CreateTopic(ctx, 4, 3, nil, "orders")
	must(err)

	// Put your assignor here. This one gives the member labeled "large" three of the four partitions.
	bySize := assign.New("by-size", func(g assign.Group) (assign.Plan, error) {
		g = g.Clone()
		for i, m := range g.Members {
			if m.Labels["size"] == "large" {
				g.Members[i].Capacity = 3
			}
		}
		return assign.Balanced{}.Assign(g)
	})
	var leaders, token, handled atomic.Int64
	lead := func(ctx context.Context, term member.Term) error {
		running := leaders.Add(1)
		defer leaders.Add(-1)
		if running > 1 {
			t.Errorf("got %d leaders at once, want 1", running)
		}
		token.Store(term.FencingToken().Number)
		<-ctx.Done()
		return nil
	}
	count := member.Each(func(context.Context, *kgo.Record) error {
		handled.Add(1)
		return nil
	})
	start := func(size string) *member.Member {
		config := member.Config{Group: "billing", Topics: []string{"orders"}, Client: []kgo.Opt{seeds}}
		config.Protocols = []member.Protocol{{Assignor: bySize}}
		config.Traits.Labels = map[string]string{"size": size}
		config.Lead = lead
		m, err := member.New(config)
		must(err)
		stopped := make(chan error, 1)
		go func() { stopped <- m.RunUntil(ctx, count) }()
		t.Cleanup(func() { must(<-stopped) })
		return m
	}

	small := start("small")
	waitFor("the first leader", func() bool { return token.Load() > 0 })
	firstToken := token.Load()

	coordinator := admin.FindGroupCoordinators(ctx, "billing")["billing"]
	must(coordinator.Err)
	must(kafka.Kill(ctx, coordinator.NodeID))
	must(kafka.WaitReady(ctx))

	// The assignor works with the new coordinator, and the leader's term continues.
	large := start("large")
	waitFor("a 1:3 assignment", func() bool {
		return len(small.Partitions()) == 1 && len(large.Partitions()) == 3
	})
	must(client.ProduceSync(ctx, kgo.StringRecord("order 1")).FirstErr())
	waitFor("the record", func() bool { return handled.Load() > 0 })
	if !small.Leading() || token.Load() != firstToken {
		t.Errorf("got leading=%t with token %d, want the term of token %d", small.Leading(), token.Load(), firstToken)
	}

	// The next leader gets a higher fencing token.
	must(small.Close(ctx))
	waitFor("the second leader", func() bool { return token.Load() > firstToken })
}
