package otel

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/plugin/kotel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	semconv "go.opentelemetry.io/otel/semconv/v1.41.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/groupkit/groupkit/member"
)

const (
	instrumentation = "github.com/groupkit/groupkit/plugin/otel"
	process         = "process"

	outcomeKey = attribute.Key("groupkit.outcome") // a member.Outcome
	attemptKey = attribute.Key("groupkit.attempt") // the number of the call that failed
)

// Monitor returns a monitor to append to member.Config.Monitors, for a member
// of the given group. It records only handler spans and metrics; [Instrument]
// also instruments the client. Trace context is read from record headers.
func Monitor(group string, options ...Option) member.Monitor {
	s := newSettings(options)
	t := &tracer{
		group:      semconv.MessagingConsumerGroupName(group),
		tracer:     s.traces.Tracer(instrumentation, trace.WithSchemaURL(semconv.SchemaURL)),
		propagator: s.propagator,
	}
	measure := newMeter(s.metrics, t.group)
	return func(ctx context.Context, records []*kgo.Record) (context.Context, func(member.HandlerCall)) {
		span, retried := ctx.Value(spanKey{}).(trace.Span)
		if !retried {
			ctx, span = t.start(ctx, records)
			ctx = context.WithValue(ctx, spanKey{}, span)
			measure.delivered(ctx, records)
		}
		began, topic := time.Now(), records[0].Topic
		return ctx, func(call member.HandlerCall) {
			measure.call(ctx, topic, call)
			finish(span, began.Add(call.Took), call)
		}
	}
}

// spanKey is the context key of the monitor's span, which continues across retries. The context's current
// span may be one that the handler started.
type spanKey struct{}

type tracer struct {
	group      attribute.KeyValue
	tracer     trace.Tracer
	propagator propagation.TextMapPropagator
}

// start starts the span for records of one partition. The span of a single record continues its producer's
// trace.
func (t *tracer) start(ctx context.Context, records []*kgo.Record) (context.Context, trace.Span) {
	first := records[0]
	attrs := []attribute.KeyValue{
		semconv.MessagingSystemKafka, semconv.MessagingOperationName(process), semconv.MessagingOperationTypeProcess, t.group,
		semconv.MessagingDestinationName(first.Topic),
	}
	options := []trace.SpanStartOption{trace.WithSpanKind(trace.SpanKindConsumer), trace.WithLinks(t.links(records)...)}
	if len(records) == 1 {
		attrs = append(attrs, recordAttrs(first)...)
		if !trace.SpanContextFromContext(ctx).IsValid() { // otherwise kotel's span already continues the trace
			ctx = t.propagator.Extract(ctx, kotel.NewRecordCarrier(first))
		}
	} else {
		attrs = append(attrs, semconv.MessagingBatchMessageCount(len(records)))
		if first.Partition >= 0 { // retried and replayed records may come from different partitions
			attrs = append(attrs, partitionAttr(first.Partition))
		}
		options = append(options, trace.WithNewRoot())
	}
	return t.tracer.Start(ctx, process+" "+first.Topic, append(options, trace.WithAttributes(attrs...))...)
}

// links returns a link to the producer of each record, or to the span in which the client received
// it if the producer is not traced.
func (t *tracer) links(records []*kgo.Record) []trace.Link {
	links := make([]trace.Link, 0, len(records))
	for _, r := range records {
		producer := trace.SpanContextFromContext(t.propagator.Extract(context.Background(), kotel.NewRecordCarrier(r)))
		if !producer.IsValid() && r.Context != nil {
			producer = trace.SpanContextFromContext(r.Context)
		}
		if producer.IsValid() {
			links = append(links, trace.Link{SpanContext: producer, Attributes: recordAttrs(r)})
		}
	}
	return links
}

func partitionAttr(partition int32) attribute.KeyValue {
	return semconv.MessagingDestinationPartitionID(strconv.Itoa(int(partition)))
}

// recordAttrs describes a record. A retried or replayed record has the name of its original topic, so
// it is given its partition and offset in that topic.
func recordAttrs(r *kgo.Record) (attrs []attribute.KeyValue) {
	partition, offset := r.Partition, r.Offset
	if partition < 0 {
		_, partition, offset = member.Origin(r)
	}
	if partition >= 0 {
		attrs = append(attrs, partitionAttr(partition), semconv.MessagingKafkaOffset(int(offset)))
	}
	if r.Value == nil {
		attrs = append(attrs, semconv.MessagingKafkaMessageTombstone(true))
	}
	return attrs
}

// finish records a call's outcome in the span, and ends the span unless a retry continues it.
func finish(span trace.Span, returned time.Time, call member.HandlerCall) {
	failed := call.Err != nil && !errors.Is(call.Err, member.ErrInterrupted)
	err := call.Err
	if failed && !utf8.ValidString(err.Error()) {
		// Errors may quote records, and one invalid string makes OTLP drop a whole batch of spans.
		err = errors.New(strings.ToValidUTF8(err.Error(), "\uFFFD"))
	}
	if failed {
		span.RecordError(err, trace.WithTimestamp(returned), trace.WithAttributes(attemptKey.Int(call.Attempt)))
	}
	if call.Outcome != member.OutcomeHandled {
		span.AddEvent(string(call.Outcome), trace.WithAttributes(attemptKey.Int(call.Attempt)))
	}
	if call.Continued {
		return
	}
	if failed {
		span.SetStatus(codes.Error, err.Error())
		span.SetAttributes(semconv.ErrorType(call.Err))
	}
	span.End()
}
