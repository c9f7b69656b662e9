package prom_test

import (
	"context"
	"fmt"
	"log"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/plugin/prom"
)

// Collect a member's metrics. In a service, serve the registry with promhttp.
func Example() {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(1, "orders")) // stands in for a real cluster
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()

	collector := prom.New("billing")
	m, err := member.New(member.Config{
		Group:    "billing",
		Topics:   []string{"orders"},
		Client:   []kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...)},
		OnEvent:  collector.Observe,
		Monitors: []member.Monitor{collector.Monitor},
	})
	if err != nil {
		log.Fatal(err)
	}
	collector.Watch(m)
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector)

	// Handle one record, and shut down.
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	err = m.Client().ProduceSync(member.Untracked(ctx), &kgo.Record{Topic: "orders"}).FirstErr()
	if err != nil {
		log.Fatal(err)
	}
	err = m.RunUntil(ctx, member.Each(func(context.Context, *kgo.Record) error {
		stop()
		return nil
	}))
	if err != nil {
		log.Fatal(err)
	}

	families, err := registry.Gather()
	if err != nil {
		log.Fatal(err)
	}
	var records float64
	for _, family := range families {
		if family.GetName() == "groupkit_handler_records_total" {
			for _, series := range family.GetMetric() {
				records += series.GetCounter().GetValue()
			}
		}
	}
	fmt.Println("records:", records)
	// Output: records: 1
}
