package released

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A keeper is a Monitor that changes its records, and keeps them.
type keeper struct{ kept []*kgo.Record }

func (k *keeper) monitor(ctx context.Context, records []*kgo.Record) (context.Context, func(member.HandlerCall)) {
	records[0].Topic = "monitor"
	k.kept = append(k.kept, records...)
	return ctx, func(member.HandlerCall) {}
}

func TestMonitorAndHandlerMayChangeAndKeepTheirRecords(t *testing.T) {
	for name, forwarded := range map[string]int{"without output": 0, "with output": 3} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(3)
				var first, second keeper
				var delivered []int
				var kept []*kgo.Record
				cfg := member.Config{Monitors: []member.Monitor{first.monitor, second.monitor}}
				w.startWith(cfg, func(m *member.Member) member.Handler {
					return member.Each(func(ctx context.Context, r *kgo.Record) error {
						if r.Topic != "in" {
							w.Errorf("the handler got the topic %q, want %q", r.Topic, "in")
						}
						out := output(r)
						delivered = append(delivered, id(r))
						kept = append(kept, r)
						*r = kgo.Record{Offset: -1}
						switch {
						case len(delivered) == 2:
							return errDown
						case forwarded > 0:
							return m.Produce(ctx, out)
						}
						return nil
					})
				}).WaitCommitted()

				w.want(outcome{committed: 3, forwarded: forwarded})
				want := []int{0, 1, 1, 2}
				if !slices.Equal(delivered, want) {
					w.Errorf("the handler got the records %v, want %v", delivered, want)
				}
				for _, r := range kept {
					w.wantEqual("the offset of a record that the handler has changed", int(r.Offset), -1)
				}
				for _, k := range []keeper{first, second} {
					if got := ids(k.kept); !slices.Equal(got, want) {
						w.Errorf("a Monitor kept the records %v, want %v", got, want)
					}
				}
			})
		})
	}
}

type traceKey struct{}

// A traceHook notes the trace in the context of each written record, by the record's value.
type traceHook struct{ traces *sync.Map }

func (h traceHook) OnProduceRecordUnbuffered(r *kgo.Record, _ error) {
	h.traces.Store(string(r.Value), r.Context.Value(traceKey{}))
}

// An incomparable is a context for which == panics.
type incomparable struct {
	context.Context
	_ []int
}

func TestMonitoredOutputHasTheValuesOfItsOwnContext(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(3)
		var traces, calls sync.Map
		tracer := func(ctx context.Context, records []*kgo.Record) (context.Context, func(member.HandlerCall)) {
			name := string(records[0].Value)
			return context.WithValue(ctx, traceKey{}, name), func(call member.HandlerCall) { calls.Store(name, call) }
		}
		cfg := member.Config{Monitors: []member.Monitor{tracer}, Client: []kgo.Opt{kgo.WithHooks(traceHook{&traces})}}
		w.startWith(cfg, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error {
				time.Sleep(time.Second)
				name := string(r.Value)
				trace := func(suffix string) context.Context { return context.WithValue(ctx, traceKey{}, name+suffix) }
				produce := func(ctx context.Context, suffix string, own context.Context) error {
					return m.Produce(ctx, &kgo.Record{Topic: "out", Value: []byte(name + suffix), Context: own})
				}
				both := incomparable{Context: trace("-both")}
				return errors.Join(
					produce(ctx, "", nil),
					produce(trace("-derived"), "-derived", nil),
					produce(both, "-both", both),
					produce(incomparable{Context: trace("-incomparable")}, "-incomparable", nil),
					produce(ctx, "-own", trace("-own")),
				)
			})
		}).WaitCommitted()

		for _, name := range []string{"0", "1", "2"} {
			for _, suffix := range []string{"", "-derived", "-both", "-incomparable", "-own"} {
				want := name + suffix
				if got, _ := traces.Load(want); got != want {
					w.Errorf("got the trace %v, want %s", got, want)
				}
			}
			want := member.HandlerCall{Outcome: member.OutcomeHandled, Handled: 1, Attempt: 1, Took: time.Second}
			if got, _ := calls.Load(name); got != want {
				w.Errorf("got %+v for record %s, want %+v", got, name, want)
			}
		}
	})
}
