package otel

import (
	"context"

	global "go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	semconv "go.opentelemetry.io/otel/semconv/v1.41.0"
	"go.opentelemetry.io/otel/semconv/v1.41.0/messagingconv"

	"github.com/groupkit/groupkit/member"
)

// buckets are the boundaries that the semantic conventions recommend, in seconds.
var buckets = []float64{.005, .01, .025, .05, .075, .1, .25, .5, .75, 1, 2.5, 5, 7.5, 10}

type meter struct {
	group    attribute.KeyValue
	duration messagingconv.ProcessDuration
	consumed messagingconv.ClientConsumedMessages
	records  metric.Int64Counter
	retries  metric.Int64Counter
}

// newMeter returns a meter. An instrument that the provider rejects is reported to OpenTelemetry's error
// handler, and measures nothing.
func newMeter(provider metric.MeterProvider, group attribute.KeyValue) *meter {
	scope := provider.Meter(instrumentation, metric.WithSchemaURL(semconv.SchemaURL))
	m := &meter{group: group}
	var errs [4]error
	m.duration, errs[0] = messagingconv.NewProcessDuration(scope, metric.WithExplicitBucketBoundaries(buckets...))
	m.records, errs[1] = scope.Int64Counter("groupkit.handler.records", metric.WithUnit("{record}"), metric.WithDescription("Records that the member finished processing, by outcome."))
	m.retries, errs[2] = scope.Int64Counter("groupkit.handler.retries", metric.WithUnit("{record}"), metric.WithDescription("Records that were passed to the handler again."))
	m.consumed, errs[3] = messagingconv.NewClientConsumedMessages(scope)
	for _, err := range errs {
		if err != nil {
			global.Handle(err)
		}
	}
	return m
}

// delivered counts records that are passed to the handler, except for further attempts in one span.
func (m *meter) delivered(ctx context.Context, topic string, records int) {
	m.consumed.Add(ctx, int64(records), process, messagingconv.SystemKafka, m.group, semconv.MessagingDestinationName(topic))
}

// call records a handler call. ctx carries its span.
func (m *meter) call(ctx context.Context, topic string, call member.HandlerCall) {
	where := attribute.NewSet(m.group, semconv.MessagingDestinationName(topic))
	attrs := []attribute.KeyValue{m.group, semconv.MessagingDestinationName(topic), outcomeKey.String(string(call.Outcome))}
	if call.Err != nil {
		attrs = append(attrs, semconv.ErrorType(call.Err))
	}
	m.duration.Record(ctx, call.Took.Seconds(), process, messagingconv.SystemKafka, attrs...)

	count := func(outcome member.Outcome, n int) {
		m.records.Add(ctx, int64(n), metric.WithAttributeSet(where), metric.WithAttributes(outcomeKey.String(string(outcome))))
	}
	if call.Handled > 0 {
		count(member.OutcomeHandled, call.Handled)
	}
	switch call.Outcome {
	case member.OutcomeSkipped, member.OutcomeDeadLettered:
		count(call.Outcome, call.Left)
	case member.OutcomeRetried:
		m.retries.Add(ctx, int64(call.Left), metric.WithAttributeSet(where))
	}
}
