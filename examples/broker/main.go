// Command broker runs a Kafka in memory and writes an order a second to it, so that the
// other examples, and a first program of your own, have something to consume. All of it is
// gone when the program ends.
//
// It has no controller quorum and no __consumer_offsets. So groupctl shows members and lag,
// but no generations, and 'cluster controller', 'group coordinator' and 'offsets dump' fail.
// To see elections without a real Kafka, run 'groupctl demo'.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	port := flag.Int("port", 9092, "the port on localhost; 0 picks a free one")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	cluster, err := kfake.NewCluster(kfake.Ports(*port), kfake.SeedTopics(6, "orders", "invoices", "orders.dead"))
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	brokers := cluster.ListenAddrs()
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.DefaultProduceTopic("orders"),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner())) // every member gets some
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	fmt.Println("Kafka is at", brokers[0], "and gets an order a second in the topic orders")

	every := time.NewTicker(time.Second)
	defer every.Stop()
	for number := 1; ; number++ {
		if err := client.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint("order ", number))).FirstErr(); err != nil && ctx.Err() == nil {
			log.Fatal(err)
		}
		select {
		case <-every.C:
		case <-ctx.Done():
			return
		}
	}
}
