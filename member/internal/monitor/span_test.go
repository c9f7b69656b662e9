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
