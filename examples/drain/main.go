// Command drain hands over its partitions before it exits. On SIGTERM it tells the leader that it is
// draining, and keeps consuming until all its partitions are reassigned.
//
// Config.HandOver does this in one line. This program shows the steps, with SetTraits.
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
	group := flag.String("group", "drain", "the consumer group")
	topic := flag.String("topic", "orders", "the topic to consume")
	limit := flag.Duration("limit", 20*time.Second, "maximum time to drain")
	flag.Parse()
	signaled, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	owned := make(chan []assign.TopicPartitions, 1) // the latest assignment
	m, err := member.New(member.Config{
		Group: *group, Topics: []string{*topic},
		HooksConfig: member.HooksConfig{
			Logger:    slog.Default(),
			Protocols: []member.Protocol{{Assignor: assign.Balanced{}}}, // assigns nothing to a draining member
			OnEvent: func(e member.Event) {
				if e.Kind != member.EventAssigned {
					return
				}
				fmt.Println("has", e.Assigned)
				select {
				case <-owned:
				default:
				}
				owned <- e.Assigned
			},
		},
		Client: []kgo.Opt{kgo.SeedBrokers(strings.Split(*brokers, ",")...)},
	})
	if err != nil {
		log.Fatal(err)
	}
	ctx, end := context.WithCancel(context.Background())
	go func() {
		defer end()
		<-signaled.Done()
		fmt.Println("draining")
		if err := m.SetTraits(member.Traits{Draining: true}); err != nil {
			log.Print(err)
			return
		}
		timeout := time.After(*limit)
		for {
			select {
			case has := <-owned:
				if len(has) == 0 {
					fmt.Println("drained")
					return
				}
			case <-timeout: // for example, there is no other member
				fmt.Println("drain timed out; leaving with partitions")
				return
			}
		}
	}()
	handle := func(context.Context, []*kgo.Record) error { return nil }
	if err := m.RunUntil(ctx, handle); err != nil {
		log.Fatal(err)
	}
}
