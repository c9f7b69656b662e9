package otel_test

import (
	"context"
	"fmt"
	"log"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/plugin/otel"
)

// Record a member's spans with your own provider instead of the global one.
func ExampleWithTracerProvider() {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(1, "orders")) // stands in for a real cluster
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()

	config := member.Config{
		Group:  "billing",
		Topics: []string{"orders"},
		Client: []kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...)},
	}
	recorder := tracetest.NewSpanRecorder()
	provider := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(recorder))
	config.Monitors = []member.Monitor{otel.Monitor(config.Group, otel.WithTracerProvider(provider))}
	m, err := member.New(config)
	if err != nil {
		log.Fatal(err)
	}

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

	for _, span := range recorder.Ended() {
		fmt.Println(span.Name())
	}
	// Output: process orders
}
