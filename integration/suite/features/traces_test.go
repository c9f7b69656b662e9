package features

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/plugin/kotel"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/plugin/otel"
)

// A member is cut off while it handles a record. The work in the record's span ends before another
// member handles the record, in the same trace.
func TestTracedWorkEndsWithThePartition(t *testing.T) {
	t.Parallel()
	provider := sdktrace.NewTracerProvider()
	tracer := kotel.NewTracer(kotel.TracerProvider(provider), kotel.TracerPropagator(propagation.TraceContext{}))
	hooks := kgo.WithHooks(kotel.NewKotel(kotel.WithTracer(tracer)).Hooks()...)
	for name, traced := range map[string]struct {
		configure func(*member.Config)
		span      func(context.Context, *kgo.Record) (context.Context, trace.Span)
	}{
		"by plugin/otel": {
			func(cfg *member.Config) { otel.Instrument(cfg, otel.WithTracerProvider(provider)) },
			func(ctx context.Context, _ *kgo.Record) (context.Context, trace.Span) {
				return provider.Tracer("test").Start(ctx, "work")
			},
		},
		"as kotel's documentation shows it": {
			func(cfg *member.Config) { cfg.Client = append(cfg.Client, hooks) },
			func(_ context.Context, r *kgo.Record) (context.Context, trace.Span) { return tracer.WithProcessSpan(r) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.Shared(t)
			topic, group := harness.NewTopic(t, c, 1), harness.UniqueName(t, "group")
			ctx, span := provider.Tracer("test").Start(t.Context(), "order")
			if err := harness.NewClient(t, c, hooks).ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("1")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
			span.End()
			order := span.SpanContext().TraceID()

			// process is what both members do with the record.
			process := func(work func(ctx context.Context) error) func(context.Context, *kgo.Record) error {
				return func(ctx context.Context, record *kgo.Record) error {
					ctx, span := traced.span(ctx, record)
					defer span.End()
					if got := trace.SpanContextFromContext(ctx).TraceID(); got != order {
						t.Errorf("the record is handled in trace %s, want %s", got, order)
					}
					return work(ctx)
				}
			}
			var cut atomic.Bool
			t.Cleanup(func() { cut.Store(false) })
			began, ended, handled := make(chan struct{}, 1), make(chan error, 1), make(chan struct{})
			harness.StartHandler(t, c, group, topic, "first", func(cfg *member.Config) {
				traced.configure(cfg)
				cfg.Client = append(cfg.Client, kgo.Dialer(harness.CutBy(&cut)))
			}, process(func(ctx context.Context) error {
				began <- struct{}{}
				<-ctx.Done()
				ended <- context.Cause(ctx)
				return ctx.Err()
			}))
			within(t, "the first member handles the record", began)
			cut.Store(true)
			harness.StartHandler(t, c, group, topic, "second", traced.configure, process(func(context.Context) error {
				select {
				case why := <-ended:
					if why == nil || errors.Is(why, context.Canceled) {
						t.Errorf("the first member's context was canceled with %v, want a cause about the partition", why)
					}
				default:
					t.Error("the first member is still handling the record")
				}
				close(handled)
				return nil
			}))
			within(t, "the second member handles the record", handled)
		})
	}
}

// within waits for a signal, and fails the test after a timeout.
func within(t *testing.T, what string, comes <-chan struct{}) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	select {
	case <-comes:
	case <-ctx.Done():
		t.Fatalf("timed out waiting until %s", what)
	}
}
