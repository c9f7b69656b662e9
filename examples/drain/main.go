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
		Logger:    slog.Default(),
		Protocols: []member.Protocol{{Assignor: assign.Balanced{}}, {Assignor: assign.CooperativeSticky()}}, // Balanced assigns nothing to a draining member
		OnEvent: func(e member.Event) {
			if e.Kind != member.EventAssigned {
				return
			}
			fmt.Println("has", e.Assigned)
			select {
			case <-owned: // discard an unread assignment, so that the send never blocks
			default:
			}
			owned <- e.Assigned
		},
		Client: []kgo.Opt{kgo.SeedBrokers(strings.Split(*brokers, ",")...)},
	})
	if err != nil {
		log.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		<-signaled.Done()
		drain(m, owned, *limit)
	}()
	handle := func(context.Context, []*kgo.Record) error { return nil }
	if err := m.RunUntil(ctx, handle); err != nil {
		log.Fatal(err)
	}
}

// drain asks the leader to move the member's partitions, and waits until it has none or the limit has passed.
func drain(m *member.Member, owned <-chan []assign.TopicPartitions, limit time.Duration) {
	fmt.Println("draining")
	if err := m.SetTraits(member.Traits{Draining: true}); err != nil {
		log.Print(err)
		return
	}
	timeout := time.After(limit)
	for {
		select {
		case assigned := <-owned:
			if len(assigned) == 0 {
				fmt.Println("drained")
				return
			}
		case <-timeout: // for example, there is no other member
			fmt.Println("drain timed out; leaving with partitions")
			return
		}
	}
}
