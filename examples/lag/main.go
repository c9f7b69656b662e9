// Command lag assigns partitions by consumer lag, so that every member has a similar backlog. The
// leader triggers a rebalance if the lag stays uneven.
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
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

func main() {
	brokers := flag.String("brokers", "localhost:9092", "bootstrap brokers: host:port,host:port")
	group := flag.String("group", "lag", "the consumer group")
	topic := flag.String("topic", "orders", "the topic to consume")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	seeds := kgo.SeedBrokers(strings.Split(*brokers, ",")...)
	m, err := member.New(member.Config{
		Group: *group, Topics: []string{*topic},
		Logger:       slog.Default(),
		Protocols:    []member.Protocol{{Assignor: assign.Balanced{}}, {Assignor: assign.CooperativeSticky()}},
		ReplanOnLoad: member.LoadPolicy{Every: 30 * time.Second},
		OnEvent: func(e member.Event) {
			if e.Kind == member.EventPlanned {
				fmt.Printf("assigned: highest member load %.0f, lowest %.0f\n", e.Stats.MaxLoad, e.Stats.MinLoad)
			}
		},
		Client: []kgo.Opt{seeds},
	})
	if err != nil {
		log.Fatal(err)
	}
	handle := func(ctx context.Context, records []*kgo.Record) error {
		select { // slow work
		case <-time.After(time.Duration(len(records)) * time.Millisecond):
		case <-ctx.Done():
		}
		return ctx.Err()
	}
	if err := m.RunUntil(ctx, handle); err != nil {
		log.Fatal(err)
	}
}
