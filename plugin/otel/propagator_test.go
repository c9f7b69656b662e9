package otel_test

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/plugin/kotel"
	global "go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/groupkit/groupkit/plugin/otel"
)

// custom is a propagator with its own header names.
type custom struct{ propagation.TraceContext }

type customCarrier struct{ propagation.TextMapCarrier }

func (c customCarrier) Get(key string) string { return c.TextMapCarrier.Get("custom-" + key) }

func (c customCarrier) Set(key, value string) { c.TextMapCarrier.Set("custom-"+key, value) }

func (h custom) Extract(ctx context.Context, from propagation.TextMapCarrier) context.Context {
	return h.TraceContext.Extract(ctx, customCarrier{from})
}

func (h custom) Inject(ctx context.Context, to propagation.TextMapCarrier) {
	h.TraceContext.Inject(ctx, customCarrier{to})
}

// Traces continue without a global propagator, and with one that is set after the monitor was created.
func TestTheGlobalPropagatorMayComeLateOrNever(t *testing.T) {
	provider := sdktrace.NewTracerProvider()
	monitor := otel.Monitor("billing", otel.WithTracerProvider(provider))
	continues := func(how propagation.TextMapPropagator) bool {
		ctx, span := provider.Tracer("shop").Start(t.Context(), "order")
		record := &kgo.Record{Topic: "orders"}
		how.Inject(ctx, kotel.NewRecordCarrier(record))
		handlerCtx, _ := monitor(t.Context(), []*kgo.Record{record})
		return trace.SpanContextFromContext(handlerCtx).TraceID() == span.SpanContext().TraceID()
	}
	if !continues(propagation.TraceContext{}) {
		t.Error("without a global propagator the handler has a new trace, want the producer's")
	}
	defer global.SetTextMapPropagator(propagation.TraceContext{}) // for other tests; the default cannot be restored
	global.SetTextMapPropagator(custom{})
	if !continues(custom{}) {
		t.Error("with a global propagator the handler has a new trace, want the producer's")
	}
}
