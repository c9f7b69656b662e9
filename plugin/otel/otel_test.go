package otel_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/plugin/kotel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/plugin/otel"
)

var errBad = errors.New("bad order")

// A lab runs members with in-memory spans and metrics, and a traced producer.
type lab struct {
	*membertest.Kafka
	t        *testing.T
	exporter *tracetest.InMemoryExporter
	traces   *sdktrace.TracerProvider
	reader   *sdkmetric.ManualReader
	meters   *sdkmetric.MeterProvider
	orders   map[string]trace.SpanContext // the producer's spans, by record value
}

// test produces each order in a trace of its own, to one partition of topic "orders".
func test(t *testing.T, orders []string, f func(*testing.T, *lab)) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("orders", 1)
		kafka.CreateTopic("invoices", 1)
		kafka.CreateTopic("dead", 1)
		exporter, reader := tracetest.NewInMemoryExporter(), sdkmetric.NewManualReader()
		l := &lab{
			Kafka: kafka, t: t, exporter: exporter, traces: sdktrace.NewTracerProvider(sdktrace.WithSyncer(exporter)),
			reader: reader, meters: sdkmetric.NewMeterProvider(sdkmetric.WithReader(reader)), orders: make(map[string]trace.SpanContext),
		}
		tracer := kotel.NewTracer(kotel.TracerProvider(l.traces), kotel.TracerPropagator(propagation.TraceContext{}))
		producer, err := kgo.NewClient(append(kafka.Client(), kgo.WithHooks(tracer))...)
		if err != nil {
			t.Fatal(err)
		}
		defer producer.Close()
		for _, order := range orders {
			ctx, span := l.traces.Tracer("shop").Start(t.Context(), "order")
			if err := producer.ProduceSync(ctx, &kgo.Record{Topic: "orders", Key: []byte("customer"), Value: []byte(order)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
			span.End()
			l.orders[order] = span.SpanContext()
		}
		f(t, l)
	})
}

func (l *lab) options() []otel.Option {
	return []otel.Option{otel.WithTracerProvider(l.traces), otel.WithMeterProvider(l.meters)}
}

// handle starts an instrumented member of group "billing".
func (l *lab) handle(config member.Config, handler member.Handler) *membertest.Member {
	config.Group, config.Topics = "billing", []string{"orders"}
	otel.Instrument(&config, l.options()...)
	return l.Start(config, handler)
}

// spans returns the spans with the given name, in the order in which they ended.
func (l *lab) spans(name string) tracetest.SpanStubs {
	return slices.DeleteFunc(l.exporter.GetSpans(), func(s tracetest.SpanStub) bool { return s.Name != name })
}

// span returns the only span with the given name.
func (l *lab) span(name string) tracetest.SpanStub {
	l.t.Helper()
	found := l.spans(name)
	if len(found) != 1 {
		l.t.Fatalf("got %d spans named %q, want 1", len(found), name)
	}
	return found[0]
}

// texts returns all strings in a span that may come from its record or its handler.
func texts(s tracetest.SpanStub) []string {
	all := []string{s.Name, s.Status.Description}
	attributes := s.Attributes
	for _, event := range s.Events {
		attributes = append(attributes, event.Attributes...)
	}
	for _, a := range attributes {
		all = append(all, a.Value.String())
	}
	return all
}

// summary lists a span's events with their attempts, and its status.
func summary(s tracetest.SpanStub) string {
	var all []string
	for _, event := range s.Events {
		for _, a := range event.Attributes {
			if a.Key == "groupkit.attempt" {
				all = append(all, fmt.Sprintf("%s %d", event.Name, a.Value.AsInt64()))
			}
		}
	}
	return strings.Join(append(all, s.Status.Code.String()), ", ")
}

// OTLP rejects invalid UTF-8, and drops all spans that are exported with it.
func TestSpansOfBinaryRecordsCanBeExported(t *testing.T) {
	test(t, []string{"\xff\xfe", "panic \xff"}, func(t *testing.T, l *lab) {
		l.handle(member.Config{
			Attempts: 1, OnFailure: func(context.Context, member.Failure) member.Decision { return member.Skip },
		}, member.Each(func(_ context.Context, r *kgo.Record) error {
			if r.Offset == 1 {
				panic(string(r.Value))
			}
			return fmt.Errorf("%w: %s", errBad, r.Value)
		})).WaitCommitted()
		spans := l.spans("process orders")
		if len(spans) != 2 {
			t.Fatalf("%d spans, want 2", len(spans))
		}
		for _, span := range spans {
			for _, text := range texts(span) {
				if !utf8.ValidString(text) {
					t.Errorf("a span contains %q, want valid UTF-8", text)
				}
			}
		}
		if got, want := spans[0].Status.Description, "bad order: \uFFFD"; got != want {
			t.Errorf("the status is %q, want %q", got, want)
		}
	})
}

// One trace covers the order, its publish and receive spans, the handler and the handler's output.
func TestTheHandlersSpanContinuesTheProducersTrace(t *testing.T) {
	test(t, []string{"1"}, func(t *testing.T, l *lab) {
		var m *membertest.Member
		started := make(chan struct{})
		m = l.handle(member.Config{}, member.Each(func(ctx context.Context, r *kgo.Record) error {
			<-started
			_, span := l.traces.Tracer("billing").Start(ctx, "book")
			span.End()
			return m.Client().ProduceSync(ctx, &kgo.Record{Topic: "invoices", Value: r.Value}).FirstErr()
		}))
		close(started)
		m.WaitCommitted()

		process := l.span("process orders")
		for child, parent := range map[string]string{
			"orders publish": "order", "orders receive": "orders publish", "process orders": "orders receive",
			"book": "process orders", "invoices publish": "process orders",
		} {
			got, want := l.span(child), l.span(parent).SpanContext
			if got.Parent.SpanID() != want.SpanID() || got.SpanContext.TraceID() != l.orders["1"].TraceID() {
				t.Errorf("span %q has another parent or trace, want a child of %q in the order's trace", child, parent)
			}
		}
		if len(process.Links) != 1 || process.Links[0].SpanContext.SpanID() != l.span("orders publish").SpanContext.SpanID() {
			t.Errorf("got links %v, want one to the producer's span", process.Links)
		}
		if process.SpanKind != trace.SpanKindConsumer || summary(process) != "Unset" {
			t.Errorf("got a span of kind %s with %s, want consumer and Unset", process.SpanKind, summary(process))
		}
		if got, want := attribute.NewSet(process.Attributes...), attribute.NewSet(
			attribute.String("messaging.system", "kafka"),
			attribute.String("messaging.operation.name", "process"),
			attribute.String("messaging.operation.type", "process"),
			attribute.String("messaging.consumer.group.name", "billing"),
			attribute.String("messaging.destination.name", "orders"),
			attribute.String("messaging.destination.partition.id", "0"),
			attribute.Int("messaging.kafka.offset", 0),
		); !got.Equals(&want) {
			t.Errorf("the attributes are %v, want %v", got.ToSlice(), want.ToSlice())
		}
	})
}

// One record fails once and one always. Each has one span for all its attempts.
func TestFailuresAreEventsOfTheSpan(t *testing.T) {
	for decision, last := range map[member.Decision]string{
		member.Skip: "skipped", member.DeadLetter: "dead-lettered", member.StopPartition: "stopped",
	} {
		t.Run(last, func(t *testing.T) {
			test(t, []string{"again", "bad"}, func(t *testing.T, l *lab) {
				calls := 0
				l.handle(member.Config{
					Attempts: 2, DeadLetterTopic: "dead",
					OnFailure: func(context.Context, member.Failure) member.Decision { return decision },
				}, member.Each(func(_ context.Context, r *kgo.Record) error {
					if calls++; calls == 1 || string(r.Value) == "bad" {
						return errBad
					}
					return nil
				}))
				time.Sleep(time.Minute)
				spans := l.spans("process orders")
				if len(spans) != 2 {
					t.Fatalf("%d spans, want 2", len(spans))
				}
				if got, want := summary(spans[0]), "exception 1, retried 1, Unset"; got != want {
					t.Errorf("the handled record's span has %s, want %s", got, want)
				}
				if got, want := summary(spans[1]), "exception 1, retried 1, exception 2, "+last+" 2, Error"; got != want {
					t.Errorf("the failed record's span has %s, want %s", got, want)
				}
				if got := spans[1].Status; got.Code != codes.Error || got.Description != errBad.Error() {
					t.Errorf("the status is %+v, want Error with the handler's message", got)
				}
			})
		})
	}
}

// A consumer of the dead-letter topic continues the record's trace, below the span of the failed handler.
func TestADeadLetterRecordContinuesTheTrace(t *testing.T) {
	for name, batches := range map[string]bool{"Each": false, "batches": true} {
		t.Run(name, func(t *testing.T) {
			test(t, []string{"1", "2", "bad", "4"}, func(t *testing.T, l *lab) {
				fail := func(_ context.Context, r *kgo.Record) error {
					if string(r.Value) == "bad" {
						return errBad
					}
					return nil
				}
				handler := member.Each(fail)
				if batches {
					handler = func(ctx context.Context, records []*kgo.Record) error {
						for _, r := range records {
							if err := fail(ctx, r); err != nil {
								return err
							}
						}
						return nil
					}
				}
				l.handle(member.Config{
					Attempts: 1, DeadLetterTopic: "dead",
					OnFailure: func(context.Context, member.Failure) member.Decision { return member.DeadLetter },
				}, handler).WaitCommitted()
				dead := l.Records("dead")
				if len(dead) != 1 {
					t.Fatalf("got %d dead-letter records, want 1", len(dead))
				}
				written := trace.SpanContextFromContext(propagation.TraceContext{}.Extract(t.Context(), kotel.NewRecordCarrier(dead[0])))
				publish := l.span("dead publish")
				if written.SpanID() != publish.SpanContext.SpanID() || written.TraceID() != l.orders["bad"].TraceID() {
					t.Errorf("the dead-letter record's headers name %s, want the span %s of trace %s", written.SpanID(), publish.SpanContext.SpanID(), l.orders["bad"].TraceID())
				}
				spans := l.spans("process orders")
				failed := slices.IndexFunc(spans, func(s tracetest.SpanStub) bool { return s.SpanContext.SpanID() == publish.Parent.SpanID() })
				if failed < 0 {
					t.Fatal("the dead-letter write has another parent, want a handler's span")
				}
				if got, want := summary(spans[failed]), "exception 1, dead-lettered 1, Error"; got != want {
					t.Errorf("the parent span has %s, want %s", got, want)
				}
			})
		})
	}
}

func TestTheSpanOfABatchLinksToEachProducer(t *testing.T) {
	test(t, []string{"1", "2", "3", "4"}, func(t *testing.T, l *lab) {
		l.handle(member.Config{}, func(ctx context.Context, records []*kgo.Record) error {
			for _, r := range records {
				if got := trace.SpanContextFromContext(r.Context).TraceID(); got != l.orders[string(r.Value)].TraceID() {
					t.Errorf("record.Context of order %s has the trace %s, want that of the order", r.Value, got)
				}
			}
			return nil
		}).WaitCommitted()
		spans := l.spans("process orders")
		if len(spans) != 2 { // the first call always has one record
			t.Fatalf("%d spans, want 2", len(spans))
		}
		if got := spans[0].SpanContext.TraceID(); got != l.orders["1"].TraceID() {
			t.Errorf("a batch of one record has the trace %s, want that of the record", got)
		}
		batch := spans[1]
		if batch.Parent.IsValid() || len(batch.Links) != 3 {
			t.Fatalf("the batch has the parent %v and %d links, want none and 3", batch.Parent, len(batch.Links))
		}
		for i, link := range batch.Links {
			if want := l.orders[fmt.Sprint(i+2)].TraceID(); link.SpanContext.TraceID() != want {
				t.Errorf("link %d is to trace %s, want %s", i, link.SpanContext.TraceID(), want)
			}
		}
		if !slices.Contains(batch.Attributes, attribute.Int("messaging.batch.message_count", 3)) {
			t.Errorf("the attributes are %v, want a message count of 3", batch.Attributes)
		}
	})
}

// The broker hangs during a call. The context that carries the span is canceled with the lease, and the
// record is redelivered although the handler called Progress.
func TestATracedContextIsCanceledWithTheLease(t *testing.T) {
	test(t, []string{"1"}, func(t *testing.T, l *lab) {
		calls := 0
		m := l.handle(member.Config{StallTimeout: 20 * time.Second}, member.Each(func(ctx context.Context, r *kgo.Record) error {
			if calls++; calls > 1 {
				return nil
			}
			work, span := l.traces.Tracer("billing").Start(ctx, "book")
			defer span.End()
			l.Hang()
			defer l.Recover()
			for {
				select {
				case <-work.Done():
					if why := context.Cause(work); why == nil || errors.Is(why, context.Canceled) || why != context.Cause(ctx) { //nolint:errorlint // identity is intended
						t.Errorf("the context's cause is %v, want the handler's, and not context.Canceled", why)
					}
					return work.Err()
				case <-time.After(10 * time.Second):
					member.Progress(work, 0)
				}
			}
		}))
		m.WaitCommitted()
		for _, e := range m.Events() {
			if e.Kind == member.EventStalled {
				t.Error("got a stall, want Progress on the derived context to prevent it")
			}
		}
		spans := l.spans("process orders")
		if len(spans) != 2 {
			t.Fatalf("%d spans, want 2", len(spans))
		}
		if got, want := summary(spans[0])+"; "+summary(spans[1]), "exception 1, interrupted 1, Error; Unset"; got != want {
			t.Errorf("the spans have %s, want %s", got, want)
		}
		for _, span := range spans {
			if span.SpanContext.TraceID() != l.orders["1"].TraceID() {
				t.Error("a span has another trace, want that of the order")
			}
		}
	})
}

// A program with its own client hooks, or none, uses Monitor without Instrument.
func TestTheMonitorAloneContinuesTheTrace(t *testing.T) {
	test(t, []string{"1"}, func(t *testing.T, l *lab) {
		l.Start(member.Config{
			Group: "billing", Topics: []string{"orders"}, Monitors: []member.Monitor{otel.Monitor("billing", l.options()...)},
		}, member.Each(func(context.Context, *kgo.Record) error { return nil })).WaitCommitted()
		if got, want := l.span("process orders").Parent.SpanID(), l.span("orders publish").SpanContext.SpanID(); got != want {
			t.Errorf("the parent is %s, want the producer's span %s", got, want)
		}
	})
}

func TestHandlersAreMeasured(t *testing.T) {
	test(t, []string{"good", "again", "bad", "good"}, func(t *testing.T, l *lab) {
		failed := false
		l.handle(member.Config{
			Attempts: 3, DeadLetterTopic: "dead",
			OnFailure: func(context.Context, member.Failure) member.Decision { return member.DeadLetter },
		}, member.Each(func(_ context.Context, r *kgo.Record) error {
			time.Sleep(20 * time.Millisecond)
			if string(r.Value) == "bad" || string(r.Value) == "again" && !failed {
				failed = true
				return errBad
			}
			return nil
		})).WaitCommitted()

		var all metricdata.ResourceMetrics
		if err := l.reader.Collect(t.Context(), &all); err != nil {
			t.Fatal(err)
		}
		got := make(map[string]string)
		note := func(name string, attrs attribute.Set, value string) {
			for _, key := range []attribute.Key{"messaging.consumer.group.name", "messaging.destination.name"} {
				if !attrs.HasValue(key) {
					t.Errorf("%s lacks the attribute %s, want it on every data point", name, key)
				}
			}
			outcome, _ := attrs.Value("groupkit.outcome")
			got[strings.TrimSpace(name+" "+outcome.AsString())] = value
		}
		for _, scope := range all.ScopeMetrics {
			if !strings.Contains(scope.Scope.Name, "groupkit") {
				continue
			}
			for _, m := range scope.Metrics {
				if m.Name == "groupkit.events" || m.Name == "groupkit.handler.wait" { // tested on their own
					continue
				}
				switch data := m.Data.(type) {
				case metricdata.Histogram[float64]:
					for _, p := range data.DataPoints {
						note(m.Name, p.Attributes, fmt.Sprintf("%d in %.2f s", p.Count, p.Sum))
					}
				case metricdata.Sum[int64]:
					for _, p := range data.DataPoints {
						note(m.Name, p.Attributes, fmt.Sprint(p.Value))
					}
				}
			}
		}
		want := map[string]string{
			"messaging.client.consumed.messages":       "4",
			"messaging.process.duration handled":       "3 in 0.06 s",
			"messaging.process.duration retried":       "3 in 0.06 s",
			"messaging.process.duration dead-lettered": "1 in 0.02 s",
			"groupkit.handler.records handled":         "3",
			"groupkit.handler.records dead-lettered":   "1",
			"groupkit.handler.retries":                 "3",
		}
		for name := range want {
			if got[name] != want[name] {
				t.Errorf("%s is %q, want %q", name, got[name], want[name])
			}
		}
		if len(got) != len(want) {
			t.Errorf("got %v, want only %v", got, want)
		}
	})
}

func TestTheWaitIsMeasuredForEachNewRecord(t *testing.T) {
	test(t, nil, func(t *testing.T, l *lab) {
		monitor, now := otel.Monitor("billing", l.options()...), time.Now()
		records := []*kgo.Record{
			{Topic: "orders", Timestamp: now.Add(-2 * time.Second)},
			{Topic: "orders", Timestamp: now.Add(-5 * time.Second)},
			{Topic: "orders", Timestamp: now.Add(time.Minute)}, // the producer's clock is ahead
			{Topic: "orders", Timestamp: time.UnixMilli(-1)},   // no timestamp
		}
		retry, _ := monitor(t.Context(), records)
		monitor(retry, records)
		monitor(t.Context(), []*kgo.Record{{Topic: "orders", Partition: -1, Timestamp: now.Add(-time.Hour)}})

		var all metricdata.ResourceMetrics
		if err := l.reader.Collect(t.Context(), &all); err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, m := range all.ScopeMetrics[0].Metrics {
			if data, is := m.Data.(metricdata.Histogram[float64]); is && m.Name == "groupkit.handler.wait" {
				for _, p := range data.DataPoints {
					got += fmt.Sprintf("%d in %v s for %s", p.Count, p.Sum, p.Attributes.Encoded(attribute.DefaultEncoder()))
				}
			}
		}
		if want := "3 in 7 s for messaging.consumer.group.name=billing,messaging.destination.name=orders"; got != want {
			t.Errorf("got waits %q, want %q", got, want)
		}
	})
}

func TestARetriedTombstoneIsIdentifiedByItsOrigin(t *testing.T) {
	test(t, []string{"1", "2"}, func(t *testing.T, l *lab) {
		l.ProduceRecords(&kgo.Record{Topic: "orders"})
		l.handle(member.Config{Attempts: 1, RetryDelays: []time.Duration{time.Second}}, member.Each(func(_ context.Context, r *kgo.Record) error {
			if r.Value == nil && r.Partition >= 0 {
				return errBad
			}
			return nil
		}))
		time.Sleep(time.Minute)
		spans := l.spans("process orders")
		if len(spans) != 4 {
			t.Fatalf("got %d spans, want 4", len(spans))
		}
		for _, want := range []attribute.KeyValue{
			attribute.String("messaging.destination.name", "orders"),
			attribute.String("messaging.destination.partition.id", "0"),
			attribute.Int("messaging.kafka.offset", 2),
			attribute.Bool("messaging.kafka.message.tombstone", true),
		} {
			if got := spans[3].Attributes; !slices.Contains(got, want) {
				t.Errorf("got attributes %v, want %v among them", got, want)
			}
		}
	})
}
