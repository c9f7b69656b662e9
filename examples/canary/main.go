// Command canary limits a new version to a small share of the load: the group leader assigns at most
// one partition to each member that has the canary label. It shows how OnPlan edits a plan. To add a canary
// to a running group, start from the placement rule in examples/quickstart.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

func main() {
	brokers := flag.String("brokers", "localhost:9092", "bootstrap brokers: host:port,host:port")
	group := flag.String("group", "canary", "the consumer group")
	topic := flag.String("topic", "orders", "the topic to consume")
	canary := flag.Bool("canary", false, "label this member as a canary")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	labels := map[string]string{"version": "stable"}
	if *canary {
		labels["version"] = "canary"
	}
	m, err := member.New(member.Config{
		Group: *group, Topics: []string{*topic},
		Logger:    slog.Default(),
		Protocols: []member.Protocol{{Assignor: assign.Balanced{}}, {Assignor: assign.CooperativeSticky()}},
		Traits:    member.Traits{Labels: labels},
		OnPlan:    small, // set on every member, because any can become the leader
		OnEvent: func(e member.Event) {
			if e.Kind == member.EventAssigned {
				fmt.Println(labels["version"], "has", e.Assigned)
			}
		},
		Client: []kgo.Opt{kgo.SeedBrokers(strings.Split(*brokers, ",")...)},
	})
	if err != nil {
		log.Fatal(err)
	}
	handle := func(context.Context, []*kgo.Record) error { return nil }
	if err := m.RunUntil(ctx, handle); err != nil {
		log.Fatal(err)
	}
}

// small recomputes the assignment with at most one partition per canary. Its result is validated
// like any other plan.
func small(_ context.Context, rebalance member.Rebalance) (assign.Plan, error) {
	problem := rebalance.Problem.Clone()
	stable := 0
	for i := range problem.Members {
		if m := &problem.Members[i]; m.Labels["version"] == "canary" {
			m.MaxPartitions = 1
		} else {
			stable++
		}
	}
	if stable == 0 {
		return rebalance.Proposed, nil // only canaries are left, so they take everything
	}
	return assign.Balanced{}.Assign(problem)
}
