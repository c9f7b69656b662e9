// Package otel shows handlers of a group member in traces, and measures them, with OpenTelemetry.
// It is a module of its own, so that only those who import it depend on OpenTelemetry.
//
//	otel.Instrument(&config)
//	m, err := member.New(config)
//
// # Traces
//
// Each record that the handler gets has a span "process TOPIC", which continues the trace of its
// producer and links to the producer's span. It is in the handler's context and in record.Context,
// and both are still canceled when the partition is lost. Records that the handler produces with
// Member.Client continue the trace. A retried or replayed record is identified by its original topic,
// partition and offset.
//
// If the handler takes several records at once, they have one span in a trace of its own, with a link
// to the producer of each. The SDK keeps 128 links of a span by default
// (OTEL_SPAN_LINK_COUNT_LIMIT).
//
// A record has one span for all its attempts, until it is handled or Config.OnFailure has decided.
// Events say what happened, with the words of member.Outcome:
//
//	exception      the handler returned an error or panicked
//	retried        it is called again
//	skipped        OnFailure chose Skip
//	dead-lettered  OnFailure chose DeadLetter, and the record was written; its dead letter is in the
//	               same trace
//	stopped        OnFailure chose StopPartition or StopMember
//	interrupted    the partition was given up first, and who has it next handles the record
//
// The status is that of the last attempt.
//
// The client's own spans are those of kotel of franz-go: "TOPIC receive" for the time in which a
// record was fetched and not polled, "TOPIC publish" for one that is produced.
//
// # Metrics
//
//	messaging.client.consumed.messages  counter    records passed to the handler; attempts within one
//	                                               span count once
//	messaging.process.duration          histogram  seconds that a call of the handler took, with
//	                                               member.Each for each record, by groupkit.outcome
//	groupkit.handler.records            counter    finished records, by groupkit.outcome: handled,
//	                                               skipped or dead-lettered
//	groupkit.handler.retries            counter    records that were passed to the handler again
//
// All have messaging.destination.name, which is the topic, and messaging.consumer.group.name. [Watch]
// adds health and lag. The client's own metrics are kotel's.
package otel

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/plugin/kotel"
	global "go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/groupkit/groupkit/member"
)

// Instrument has the member of this config traced and measured: its handler by [Monitor], and its
// client by kotel. Call it once, before member.New, with Config.Group set.
//
// If Config.Client has hooks of kotel already, append Monitor to Config.Monitors instead.
func Instrument(config *member.Config, options ...Option) {
	s := newSettings(options)
	config.Client = append(config.Client[:len(config.Client):len(config.Client)], kgo.WithHooks(kotel.NewKotel(
		kotel.WithTracer(kotel.NewTracer(kotel.TracerProvider(s.traces), kotel.TracerPropagator(s.propagator), kotel.ConsumerGroup(config.Group))),
		kotel.WithMeter(kotel.NewMeter(kotel.MeterProvider(s.metrics))),
	).Hooks()...))
	config.Monitors = append(config.Monitors[:len(config.Monitors):len(config.Monitors)], Monitor(config.Group, options...))
}

// An Option changes where spans and metrics go. Without options that is what the global functions of
// OpenTelemetry return: GetTracerProvider, GetMeterProvider and GetTextMapPropagator.
type Option func(*settings)

// WithTracerProvider sets where spans go.
func WithTracerProvider(provider trace.TracerProvider) Option {
	return func(s *settings) { s.traces = provider }
}

// WithMeterProvider sets where metrics go.
func WithMeterProvider(provider metric.MeterProvider) Option {
	return func(s *settings) { s.metrics = provider }
}

// WithPropagator sets how traces are written to, and read from, the headers of records. If neither
// this nor a global propagator is set, that is as W3C Trace Context and Baggage say.
func WithPropagator(propagator propagation.TextMapPropagator) Option {
	return func(s *settings) { s.propagator = propagator }
}

// A globalPropagator is the global one, which may be set later. Without one no trace would ever be
// continued, so that W3C's stands in.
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
