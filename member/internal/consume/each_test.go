package consume

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/callstate"
)

var errDown, errOther = errors.New("down"), errors.New("other")

// fieldErrors cannot be compared with ==.
type fieldErrors []string

func (fieldErrors) Error() string { return "invalid" }

// Each wrapper gets the offsets 0 to 9.
func TestEachInAFailedWrapperFinishesNothingAndLocatesOnlyADeliveredRecord(t *testing.T) {
	type batch = []*kgo.Record
	failAt := func(offset int64, err error) Handler {
		return func(ctx context.Context, records batch) error {
			return Each(ctx, records, new(func(_ context.Context, r *kgo.Record) error {
				if r.Offset != offset {
					return nil
				}
				if err == nil {
					panic("broken")
				}
				return err
			}))
		}
	}
	at6, never := failAt(6, errDown), failAt(-1, nil)
	returning := func(h Handler, change func(error) error) Handler {
		return func(ctx context.Context, records batch) error { return change(h(ctx, records)) }
	}
	passing := func(change func(batch) batch) Handler {
		return func(ctx context.Context, records batch) error { return at6(ctx, change(records)) }
	}
	const unknown = -1
	for name, c := range map[string]struct {
		wrapper Handler
		culprit int
		marked  int
	}{
		"passes it on":          {wrapper: at6, culprit: 6},
		"passes on a clone":     {wrapper: passing(slices.Clone), culprit: 6},
		"function panics":       {wrapper: failAt(6, nil), culprit: 6},
		"uncomparable error":    {wrapper: failAt(6, fieldErrors{"id"}), culprit: 6},
		"replaces the error":    {wrapper: returning(at6, func(error) error { return errOther }), culprit: 6},
		"fails after Each":      {wrapper: returning(never, func(error) error { return errDown }), culprit: unknown},
		"passes a part":         {wrapper: passing(func(b batch) batch { return b[4:] }), culprit: unknown},
		"passes more records":   {wrapper: passing(func(b batch) batch { return slices.Concat(b[:6], b) }), culprit: unknown},
		"reverses the slice":    {wrapper: passing(func(b batch) batch { slices.Reverse(b); return b }), culprit: unknown},
		"swaps record contents": {wrapper: passing(func(b batch) batch { *b[0], *b[9] = *b[9], *b[0]; return b }), culprit: unknown},
		"derives other records": {wrapper: passing(func(b batch) batch { return callstate.Lend(t.Context(), b).Records() }), culprit: unknown},
		"checks, then writes": {culprit: 6, wrapper: func(ctx context.Context, b batch) error {
			_ = never(ctx, b)
			return at6(ctx, b)
		}},
		"an earlier Each failed sooner": {culprit: unknown, wrapper: func(ctx context.Context, b batch) error {
			_ = failAt(2, errOther)(ctx, b)
			return at6(ctx, b)
		}},
		"an earlier Each failed on a part": {culprit: unknown, wrapper: func(ctx context.Context, b batch) error {
			_ = at6(ctx, b[1:])
			return at6(ctx, b)
		}},
		"a concurrent Each has not returned": {culprit: unknown, wrapper: func(ctx context.Context, b batch) error {
			callstate.Of(ctx).BeginPass(ctx, b)
			return at6(ctx, b)
		}},
		"a nested Each fails": {culprit: 6, wrapper: func(ctx context.Context, b batch) error {
			return Each(ctx, b, new(func(ctx context.Context, r *kgo.Record) error { return at6(ctx, batch{r, r}) }))
		}},
		"marked some with Progress": {culprit: 6, marked: 4, wrapper: func(ctx context.Context, b batch) error {
			callstate.Of(ctx).Progress(4)
			return at6(ctx, b)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			q := newQueue(1 << 40)
			q.push(polled(0, 10))
			cfg := &Config{Panicked: func(string, any) error { return errPanicked }}
			call := beginNext(q.partition, &Run{ctx: t.Context(), cfg: cfg, handle: c.wrapper}, nil)
			defer q.main.finish(call)
			want := callstate.Result{Handled: c.marked}
			if err := call.invoke(); err == nil || call.result != want {
				t.Errorf("got %+v with error %v, want %+v with an error", call.result, err, want)
			}
			culprit, found := call.Culprit()
			if !found {
				culprit = unknown
			}
			if culprit != c.culprit {
				t.Errorf("got the culprit %d, want %d", culprit, c.culprit)
			}
			if got := q.Offsets().Position.Offset; got > int64(c.marked) {
				t.Errorf("got position %d before the call is settled, want nothing to commit", got)
			}
		})
	}
}
