// Package otel provides OpenTelemetry traces and metrics for the handlers of a
// group member. It is a separate module, so the core library does not depend on
// OpenTelemetry.
//
//	otel.Instrument(&config)
//	m, err := member.New(config)
//
// # Traces
//
// Each handled record gets a "process TOPIC" span, which continues the
// producer's trace and links to the producer's span. The handler finds the span
// in its ctx and in record.Context. Both contexts are canceled as usual if the
// partition is lost. Records that the handler produces with Member.Client
// continue the trace. A retried or replayed record is identified by its
// original topic, partition and offset.
//
// A batch of several records gets one span in a new trace, with a link to each
// record's producer. By default, the SDK keeps 128 links per span
// (OTEL_SPAN_LINK_COUNT_LIMIT).
//
// One span covers all attempts for a record, until it is handled or
// Config.OnFailure has decided. Its status is that of the last attempt. Its
// events are named after member.Outcome:
//
//	exception      the handler returned an error or panicked
//	retried        the handler is called again
//	skipped        OnFailure returned Skip
//	dead-lettered  OnFailure returned DeadLetter; the write succeeded, and is in the same trace
//	stopped        OnFailure returned StopPartition or StopMember
//	interrupted    the partition was released first, so its next owner handles the record
//
// Client spans come from franz-go's kotel: "TOPIC receive" covers the time from
// fetch to poll, and "TOPIC publish" covers a produced record.
//
// No span has a record's key or value. To search traces by key, set an
// attribute on the span in the handler's ctx.
//
// # Metrics
//
//	messaging.client.consumed.messages  counter    records passed to the handler; attempts within one
//	                                               span count once
//	messaging.process.duration          histogram  seconds per handler call (per record with
//	                                               member.Each), by groupkit.outcome
//	groupkit.handler.wait               histogram  seconds from a record's timestamp to its first
//	                                               attempt; omits retried and replayed records
//	groupkit.handler.records            counter    finished records, by groupkit.outcome: handled,
//	                                               skipped or dead-lettered
//	groupkit.handler.retries            counter    records that were passed to the handler again
//
// All have the attributes messaging.destination.name (the topic) and
// messaging.consumer.group.name. [OnEvent] counts the member's events, and
// [Watch] adds health, lag, measured load and the members needed. Client
// metrics come from kotel.
package otel

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/plugin/kotel"
	global "go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/groupkit/groupkit/member"
)

// Instrument adds tracing and metrics to config: a [Monitor] for the handler,
// [OnEvent] for events, and the hooks of franz-go's kotel plugin for the
// client. Call it once, after you have set Config.Group and any Config.OnEvent
// of your own, and before member.New.
//
// If Config.Client already has kotel hooks, use Monitor and OnEvent instead.
func Instrument(config *member.Config, options ...Option) {
	s := newSettings(options)
	tracer := kotel.NewTracer(
		kotel.TracerProvider(s.traces), kotel.TracerPropagator(s.propagator), kotel.ConsumerGroup(config.Group),
		kotel.KeyFormatter(omitKey),
	)
	meter := kotel.NewMeter(kotel.MeterProvider(s.metrics))
	hooks := kotel.NewKotel(kotel.WithTracer(tracer), kotel.WithMeter(meter)).Hooks()
	// Clip, because other configs may share these slices.
	config.Client = append(slices.Clip(config.Client), kgo.WithHooks(hooks...))
	config.Monitors = append(slices.Clip(config.Monitors), Monitor(config.Group, options...))
	count := OnEvent(config.Group, options...)
	own := config.OnEvent
	config.OnEvent = func(e member.Event) {
		count(e)
		if own != nil {
			own(e)
		}
	}
}

// omitKey keeps record keys, which often identify a person, out of kotel's spans. kotel omits a key that it cannot format.
func omitKey(*kgo.Record) (string, error) { return "", errors.ErrUnsupported }

// An Option overrides a provider or the propagator. The defaults are
// OpenTelemetry's globals: GetTracerProvider, GetMeterProvider and
// GetTextMapPropagator.
type Option func(*settings)

// WithTracerProvider sets the provider for spans.
func WithTracerProvider(provider trace.TracerProvider) Option {
	return func(s *settings) { s.traces = provider }
}

// WithMeterProvider sets the provider for metrics.
func WithMeterProvider(provider metric.MeterProvider) Option {
	return func(s *settings) { s.metrics = provider }
}

// WithPropagator sets how trace context is injected into, and extracted from,
// record headers. Without this option or a global propagator, W3C Trace Context
// and Baggage are used.
func WithPropagator(propagator propagation.TextMapPropagator) Option {
	return func(s *settings) { s.propagator = propagator }
}

// A globalPropagator delegates to the global propagator, which may be set later. It falls back to W3C's,
// because no trace would be continued otherwise.
type globalPropagator struct{}

var w3c = propagation.NewCompositeTextMapPropagator(propagation.TraceContext{}, propagation.Baggage{})

func (globalPropagator) current() propagation.TextMapPropagator {
	if set := global.GetTextMapPropagator(); len(set.Fields()) > 0 {
		return set
	}
	return w3c
}

// Inject implements propagation.TextMapPropagator.
func (p globalPropagator) Inject(ctx context.Context, to propagation.TextMapCarrier) {
	p.current().Inject(ctx, to)
}

// Extract implements propagation.TextMapPropagator.
func (p globalPropagator) Extract(ctx context.Context, from propagation.TextMapCarrier) context.Context {
	return p.current().Extract(ctx, from)
}

// Fields implements propagation.TextMapPropagator.
func (p globalPropagator) Fields() []string { return p.current().Fields() }

type settings struct {
	traces     trace.TracerProvider
	metrics    metric.MeterProvider
	propagator propagation.TextMapPropagator
}

func newSettings(options []Option) settings {
	s := settings{global.GetTracerProvider(), global.GetMeterProvider(), globalPropagator{}}
	for _, option := range options {
		option(&s)
	}
	return s
}
