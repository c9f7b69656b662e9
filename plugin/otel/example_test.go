package otel_test

import (
	"context"
	"log"
	"os/signal"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"
	global "go.opentelemetry.io/otel"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/plugin/otel"
)

// Continue the producers' traces in the handler.
func ExampleInstrument() {
	var exporter sdktrace.SpanExporter // for example otlptracegrpc.New(ctx)
	provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter))
	defer provider.Shutdown(context.Background())
	global.SetTracerProvider(provider)

	config := member.Config{
		Group: "billing", Topics: []string{"orders"},
		Client: []kgo.Opt{kgo.SeedBrokers("localhost:9092")},
	}
	otel.Instrument(&config)
	m, err := member.New(config)
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	err = m.RunUntil(ctx, member.Each(func(ctx context.Context, record *kgo.Record) error {
		trace.SpanFromContext(ctx).AddEvent("booked") // ctx carries the record's span
		return nil
	}))
	if err != nil {
		log.Print(err)
	}
}
