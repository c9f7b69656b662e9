package metrics_test

import (
	"context"
	"fmt"
	"log"
	"regexp"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/metrics"
)

// Export the metrics of a group. In a service, register the exporter as the http.Handler for /metrics.
func ExampleExporter() {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(1, "orders")) // stands in for a real cluster
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	seeds := kgo.SeedBrokers(cluster.ListenAddrs()...)
	assigned := make(chan struct{})
	signal := sync.OnceFunc(func() { close(assigned) })
	consumer, err := kgo.NewClient(seeds, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { signal() }))
	if err != nil {
		log.Fatal(err)
	}
	defer consumer.Close()
	<-assigned

	client, err := kgo.NewClient(seeds)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	exporter := metrics.New(client, metrics.Options{Groups: []string{"billing"}, Rate: 50})
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() {
		if err := exporter.Run(ctx); err != nil {
			log.Fatal(err)
		}
	})

	// A group's series appear after its first poll.
	members := regexp.MustCompile(`(?m)^groupkit_group_members\{.*`)
	for ctx.Err() == nil && !members.Match(exporter.Text()) {
		time.Sleep(10 * time.Millisecond)
	}
	fmt.Printf("%s\n", members.Find(exporter.Text()))
	// Output: groupkit_group_members{group="billing"} 1
}
