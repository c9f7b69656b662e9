package monitor

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/callstate"
)

type recorder []Call

func (r *recorder) Report(c Call) {
	c.Took = 0
	*r = append(*r, c)
}

func TestEachCallIsEndedOnceWithItsOutcome(t *testing.T) {
	failed, records := errors.New("failed"), []*kgo.Record{{Offset: 0}, {Offset: 1}}
	var got recorder
	record := func(context.Context, []*kgo.Record) (context.Context, Reporter) {
		return nil, &got
	}
	for _, set := range []*Set{nil, {Funcs: []Func{record}}} {
		span := set.NewSpan(false)
		attempt := func(records []*kgo.Record, handled int) {
			call := &callstate.Call{Records: records}
			span.Enter(t.Context(), call, nil)
			span.Exit(failed)
			span.Settled(call, handled, failed)
		}
		attempt(records, 0)
		attempt(records, 0)
		span.Decided(Skipped, records, failed)
		attempt(records, 1)
		span.Close()
		span.Close()
	}
	want := []Call{
		{Outcome: Retried, Continued: true, Left: 2, Attempt: 1, Err: failed},
		{Outcome: Skipped, Left: 2, Attempt: 2, Err: failed},
		{Outcome: Interrupted, Handled: 1, Left: 1, Attempt: 1, Err: failed},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// handleEach returns a function that passes a record through a running call of member.Each.
func handleEach(ctx context.Context, monitor Func, handle func(context.Context, *kgo.Record) error) func(*kgo.Record) {
	span := (&Set{Funcs: []Func{monitor}}).NewSpan(true)
	call := &callstate.Call{Style: callstate.Each}
	span.Enter(ctx, call, nil)
	return func(r *kgo.Record) { _ = span.Handle(ctx, call, r, handle) }
}

type offsetKey struct{}

func TestEachAllocatesOnlyTheMonitorsCopy(t *testing.T) {
	values := context.WithValue(t.Context(), offsetKey{}, 0)
	monitor := func(context.Context, []*kgo.Record) (context.Context, Reporter) { return values, nil }
	handle := handleEach(t.Context(), monitor, func(context.Context, *kgo.Record) error { return nil })
	record := new(kgo.Record)
	got := testing.AllocsPerRun(100, func() {
		record.Context = nil
		handle(record)
	})
	if got != 1 {
		t.Errorf("got %v allocations per record, want 1", got)
	}
}

func TestEachGivesEveryRecordItsOwnValuesAndCopy(t *testing.T) {
	type incomparable struct {
		context.Context
		_ []int
	}
	var kept []*kgo.Record
	monitor := func(ctx context.Context, records []*kgo.Record) (context.Context, Reporter) {
		kept = append(kept, records[0])
		records[0].Topic = "monitor"
		ctx = context.WithValue(ctx, offsetKey{}, records[0].Offset)
		if records[0].Offset >= 2 {
			ctx = incomparable{Context: ctx}
		}
		return ctx, nil
	}
	handle := handleEach(t.Context(), monitor, func(ctx context.Context, r *kgo.Record) error {
		if r.Topic != "t" || ctx.Value(offsetKey{}) != r.Offset || r.Context != ctx {
			t.Errorf("got the record %+v and the value %v, want topic t, the handler's context and the offset", r, ctx.Value(offsetKey{}))
		}
		r.Offset = -1
		return nil
	})
	for offset := range int64(4) {
		handle(&kgo.Record{Topic: "t", Offset: offset})
	}
	for i, r := range kept {
		if r.Offset != int64(i) {
			t.Errorf("got offset %d in the monitor's copy, want %d", r.Offset, i)
		}
	}
}

func TestEachAllocatesLittleForACallWithPendingWork(t *testing.T) {
	monitor := func(context.Context, []*kgo.Record) (context.Context, Reporter) { return nil, discard{} }
	span := (&Set{Funcs: []Func{monitor}}).NewSpan(true)
	call := &callstate.Call{Style: callstate.Each}
	span.Enter(t.Context(), call, nil)
	var pending *Pending
	handle := func(context.Context, *kgo.Record) error {
		pending = span.Defer(call)
		return nil
	}
	record := new(kgo.Record)
	got := testing.AllocsPerRun(100, func() {
		_ = span.Handle(t.Context(), call, record, handle)
		pending.Settle(Handled)
	})
	if got > 3 {
		t.Errorf("got %v allocations per record, want at most 3: the monitor's copy, the Pending and its reporters", got)
	}
}

type discard struct{}

func (discard) Report(Call) {}
