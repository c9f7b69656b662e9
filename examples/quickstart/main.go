// Command quickstart consumes the topic orders with a custom assignor and a leader hook. It is the
// sample in the README. Start it more than once to see partitions and leadership move.
// TRACK=canary in the environment makes a member the canary.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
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
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, strings.Split(*brokers, ",")); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, brokers []string) error {
	// While a stable member runs, a canary gets at most partition 0.
	canary := assign.Prefer("canary", func(c assign.Candidate) bool {
		return c.Member.Labels["track"] != "canary" || c.Partition == 0
	})
	config := member.Config{
		Group:  "billing",
		Topics: []string{"orders"},
		Client: []kgo.Opt{kgo.SeedBrokers(brokers...)},
		// List the group's current assignor second, so that you can roll out and back.
		Protocols: []member.Protocol{{Assignor: canary}, {Assignor: assign.CooperativeSticky()}},
		Traits:    member.Traits{Labels: map[string]string{"track": os.Getenv("TRACK")}},
		// Lead runs on one member at a time.
		Lead: func(ctx context.Context, term member.Term) error {
			fmt.Printf("leading with fencing token %d\n", term.FencingToken().Number)
			<-ctx.Done()
			return nil
		},
	}
	m, err := member.New(config)
	if err != nil {
		return err
	}
	return m.RunUntil(ctx, member.Each(func(_ context.Context, r *kgo.Record) error {
		fmt.Printf("%s/%d: %s\n", r.Topic, r.Partition, r.Value)
		return nil
	}))
}
