// Command consume is a minimal consumer: it joins a group and prints the records of a topic.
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

	"github.com/groupkit/groupkit/member"
)

func main() {
	brokers := flag.String("brokers", "localhost:9092", "bootstrap brokers: host:port,host:port")
	group := flag.String("group", "billing", "the consumer group")
	topic := flag.String("topic", "orders", "the topic to consume")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	m, err := member.New(member.Config{
		Group: *group, Topics: []string{*topic},
		Logger: slog.Default(), // logs rebalances and errors
		Client: []kgo.Opt{kgo.SeedBrokers(strings.Split(*brokers, ",")...)},
	})
	if err != nil {
		log.Fatal(err)
	}
	if err := m.RunUntil(ctx, member.Each(handle)); err != nil {
		log.Fatal(err)
	}
}

// handle is called in order within a partition, and concurrently across partitions. The offset of a
// record is committed after handle returns nil.
func handle(_ context.Context, record *kgo.Record) error {
	fmt.Printf("%s\n", record.Value)
	return nil
}
