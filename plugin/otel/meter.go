package otel

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	global "go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	semconv "go.opentelemetry.io/otel/semconv/v1.41.0"
	"go.opentelemetry.io/otel/semconv/v1.41.0/messagingconv"

	"github.com/groupkit/groupkit/member"
)

// buckets are the boundaries that the semantic conventions recommend, in seconds.
var buckets = []float64{.005, .01, .025, .05, .075, .1, .25, .5, .75, 1, 2.5, 5, 7.5, 10}

// waitBuckets reach further, because a record in a backlog can wait for an hour.
var waitBuckets = []float64{.01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 20, 30, 60, 120, 300, 900, 3600}

type meter struct {
	group    attribute.KeyValue
	duration messagingconv.ProcessDuration
	consumed messagingconv.ClientConsumedMessages
	waited   metric.Float64Histogram
	records  metric.Int64Counter
	retries  metric.Int64Counter
}

// newMeter returns a meter. An instrument that the provider rejects is reported to OpenTelemetry's error
// handler, and measures nothing.
func newMeter(provider metric.MeterProvider, group attribute.KeyValue) *meter {
	scope := provider.Meter(instrumentation, metric.WithSchemaURL(semconv.SchemaURL))
	m := &meter{group: group}
	var errs [5]error
	m.duration, errs[0] = messagingconv.NewProcessDuration(scope, metric.WithExplicitBucketBoundaries(buckets...))
	m.records, errs[1] = scope.Int64Counter("groupkit.handler.records", metric.WithUnit("{record}"), metric.WithDescription("Records that the member finished processing, by outcome."))
	m.retries, errs[2] = scope.Int64Counter("groupkit.handler.retries", metric.WithUnit("{record}"), metric.WithDescription("Records that were passed to the handler again."))
	m.consumed, errs[3] = messagingconv.NewClientConsumedMessages(scope)
	m.waited, errs[4] = scope.Float64Histogram("groupkit.handler.wait", metric.WithUnit("s"), metric.WithExplicitBucketBoundaries(waitBuckets...),
		metric.WithDescription("Time from a record's timestamp to the start of its first handler call."))
	for _, err := range errs {
		if err != nil {
			global.Handle(err)
		}
	}
	return m
}

// delivered measures records that are passed to the handler, except for further attempts in one span.
// The wait omits records without a timestamp, and retried or replayed records, which keep their
// original timestamp.
func (m *meter) delivered(ctx context.Context, records []*kgo.Record) {
	topic := semconv.MessagingDestinationName(records[0].Topic)
	m.consumed.Add(ctx, int64(len(records)), process, messagingconv.SystemKafka, m.group, topic)
	where, now := []metric.RecordOption{metric.WithAttributes(m.group, topic)}, time.Now()
	for _, r := range records {
		if r.Partition >= 0 && r.Timestamp.UnixMilli() > 0 {
			m.waited.Record(ctx, max(0, now.Sub(r.Timestamp).Seconds()), where...)
		}
	}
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
