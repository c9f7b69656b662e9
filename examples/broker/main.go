// Command broker serves an emulated Kafka cluster on localhost:9092 and produces one record per
// second to the topic orders, so that the other examples and groupctl work without installing Kafka.
// It is the five-broker cluster of `groupctl demo`, and keeps all data in memory.
//
// It is not Apache Kafka, which `make kafka` runs at the same address:
//
//   - An unclean election loses no records, because all replicas share one log.
//   - Every topic has two replicas, whatever you request. Election and reassignment requests have no effect.
//   - __consumer_offsets records the rebalances of classic groups, but no offset commits.
//   - There is no TLS, SASL or ACL support, and no internal topic for transactions or share groups.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/emulator"
)

func main() {
	port := flag.Int("port", 9092, "port of the first broker on 127.0.0.1; 0 picks a free port")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, *port); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, port int) error {
	cluster, err := emulator.Listen(emulator.Config{
		Brokers: 5, Topics: []string{"invoices", "orders.dead", "billing.replay"}, OffsetsPartition: inspect.OffsetsPartition,
	}, port)
	if err != nil {
		return fmt.Errorf("%w; choose another port with -port", err)
	}
	defer cluster.Close()
	seed := cluster.Seeds()[0]
	fmt.Printf("Emulated Kafka cluster at %s (five brokers in memory, not Apache Kafka).\n", seed)
	fmt.Println("Producing one record per second to the topic orders. Press Ctrl-C to stop.")
	return emulator.ProduceOrders(ctx, seed)
}
