package otel

import (
	"context"

	global "go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	semconv "go.opentelemetry.io/otel/semconv/v1.41.0"

	"github.com/groupkit/groupkit/member"
)

const eventKey = attribute.Key("groupkit.event") // a member.EventKind

// OnEvent returns a function for member.Config.OnEvent that counts a member's events. The metric is
// groupkit.events, and its attribute groupkit.event holds the event kind. For example,
// "load-rebalance" counts the rebalances that AutoBalance triggers. [Instrument] installs the
// function for you. It is safe for concurrent use.
func OnEvent(group string, options ...Option) func(member.Event) {
	meter := newSettings(options).metrics.Meter(instrumentation, metric.WithSchemaURL(semconv.SchemaURL))
	events, err := meter.Int64Counter("groupkit.events", metric.WithUnit("{event}"), metric.WithDescription("Member events, by kind."))
	if err != nil {
		global.Handle(err)
	}
	add := func(kind member.EventKind, n int64) {
		events.Add(context.Background(), n, metric.WithAttributes(semconv.MessagingConsumerGroupName(group), eventKey.String(string(kind))))
	}
	add(member.EventLoadRebalance, 0) // Prometheus sees no increase in a series that starts at 1
	return func(e member.Event) { add(e.Kind, 1) }
}
