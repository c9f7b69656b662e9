// Command kafka is `make kafka`: it runs a three-broker Apache Kafka cluster in containers on
// localhost:9092, with the topics of the examples, until it is interrupted.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"os/signal"
	"syscall"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/internal/emulator"
)

var topics = []string{"orders", "invoices", "orders.dead", "billing.replay"}

const partitions = 4 // as in examples/broker

func main() {
	log.SetFlags(0)
	port := flag.Int("port", 9092, "port of the first broker on 127.0.0.1")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if err := run(ctx, *port); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, port int) (err error) {
	probe, err := net.Listen("tcp4", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		return fmt.Errorf("%w; free the port, or choose another with `make kafka PORT=19092`", err)
	}
	probe.Close()

	fmt.Println("Starting three Kafka brokers in containers...")
	c, err := cluster.New(ctx, cluster.WithFirstPort(port), cluster.WithPatience())
	if err != nil {
		if ctx.Err() != nil {
			return errors.New("interrupted")
		}
		return err
	}
	defer func() {
		fmt.Println("Removing the cluster...")
		err = errors.Join(err, c.Close())
	}()
	if err := createTopics(ctx, c); err != nil {
		return fmt.Errorf("create the topics: %w", err)
	}
	fmt.Printf("Apache Kafka is ready at %s.\n", c.Seeds()[0])
	fmt.Println("Producing one record per second to the topic orders. Press Ctrl-C to stop.")
	return emulator.ProduceOrders(ctx, c.Seeds()...)
}

func createTopics(ctx context.Context, c *cluster.Cluster) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Seeds()...))
	if err != nil {
		return err
	}
	defer client.Close()
	created, err := kadm.NewClient(client).CreateTopics(ctx, partitions, -1, nil, topics...)
	if err != nil {
		return err
	}
	if err := created.Error(); err != nil {
		return err
	}
	return c.WaitTopics(ctx, topics...)
}
