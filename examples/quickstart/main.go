// Command quickstart consumes the topic orders with a custom assignor and a leader hook. It is the
// sample in the README. Start it more than once to see partitions and leadership move.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

func main() {
	brokers := flag.String("brokers", "localhost:9092", "bootstrap brokers: host:port,host:port")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, strings.Split(*brokers, ",")); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, brokers []string) error {
	// The assignor runs on the group leader when the group rebalances.
	byNumber := assign.New("by-number", func(g assign.Group) (assign.Plan, error) {
		plan := assign.NewPlan(g)
		for _, topic := range g.Topics {
			var active, draining []string
			for _, m := range g.Members {
				subscribed := slices.Contains(m.Topics, topic.Name)
				if subscribed && m.Draining {
					draining = append(draining, m.ID)
				} else if subscribed {
					active = append(active, m.ID)
				}
			}
			if len(active) == 0 {
				active = draining // every partition needs an owner
			}
			slices.Sort(active)
			for p := range topic.Partitions {
				plan.Give(active[int(p)%len(active)], topic.Name, p)
			}
		}
		return plan, nil
	})

	m, err := member.New(member.Config{
		Group:  "billing",
		Topics: []string{"orders"},
		Client: []kgo.Opt{kgo.SeedBrokers(brokers...)},
		HooksConfig: member.HooksConfig{
			Logger:    slog.Default(),
			Protocols: []member.Protocol{{Assignor: byNumber}},
			// Lead runs on one member at a time.
			Lead: func(ctx context.Context, term member.Term) error {
				fmt.Printf("leading with fencing token %d\n", term.FencingToken().Number)
				<-ctx.Done()
				return nil
			},
		},
	})
	if err != nil {
		return err
	}
	return m.RunUntil(ctx, member.Each(func(_ context.Context, r *kgo.Record) error {
		fmt.Printf("%s/%d: %s\n", r.Topic, r.Partition, r.Value)
		return nil
	}))
}
