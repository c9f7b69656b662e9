package consume

import (
	"context"
	"errors"
	"fmt"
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
func TestEachCountsOnlyWhatIsTrueOfTheDeliveredBatch(t *testing.T) {
	type batch = []*kgo.Record
	failAt := func(offset int64, err error) Handler {
		return func(ctx context.Context, records batch) error {
			return Each(ctx, records, func(_ context.Context, r *kgo.Record) error {
				if r.Offset != offset {
					return nil
				}
				if err == nil {
					panic("broken")
				}
				return err
			})
		}
	}
	at6, never := failAt(6, errDown), failAt(-1, nil)
	returning := func(h Handler, change func(error) error) Handler {
		return func(ctx context.Context, records batch) error { return change(h(ctx, records)) }
	}
	passing := func(change func(batch) batch) Handler {
		return func(ctx context.Context, records batch) error { return at6(ctx, change(records)) }
	}
	none, six := callstate.Result{}, callstate.Result{Handled: 6, Single: true}
	for name, c := range map[string]struct {
		wrapper Handler
		want    callstate.Result
	}{
		"passes it on":          {at6, six},
		"passes on a clone":     {passing(slices.Clone), six},
		"function panics":       {failAt(6, nil), none},
		"uncomparable error":    {failAt(6, fieldErrors{"id"}), six},
		"wraps the error":       {returning(at6, func(err error) error { return fmt.Errorf("batch: %w", err) }), six},
		"makes it permanent":    {returning(at6, func(err error) error { return errors.Join(err, callstate.ErrPermanent) }), six},
		"joins another error":   {returning(at6, func(err error) error { return errors.Join(err, errOther) }), none},
		"replaces the error":    {returning(at6, func(error) error { return errOther }), none},
		"fails after Each":      {returning(never, func(error) error { return errDown }), none},
		"panics after Each":     {returning(at6, func(error) error { panic("broken") }), none},
		"passes a part":         {passing(func(b batch) batch { return b[4:] }), none},
		"passes more records":   {passing(func(b batch) batch { return slices.Concat(b[:6], b) }), none},
		"reverses the slice":    {passing(func(b batch) batch { slices.Reverse(b); return b }), none},
		"swaps record contents": {passing(func(b batch) batch { *b[0], *b[9] = *b[9], *b[0]; return b }), none},
		"derives other records": {passing(func(b batch) batch { return callstate.Lend(t.Context(), b).Records() }), none},
		"checks, then writes": {func(ctx context.Context, b batch) error {
			_ = never(ctx, b)
			return at6(ctx, b)
		}, six},
		"an earlier Each failed sooner": {func(ctx context.Context, b batch) error {
			_ = failAt(2, errOther)(ctx, b)
			return at6(ctx, b)
		}, callstate.Result{Handled: 2}},
		"an earlier Each failed on a part": {func(ctx context.Context, b batch) error {
			_ = at6(ctx, b[1:])
			return at6(ctx, b)
		}, none},
		"a concurrent Each has not returned": {func(ctx context.Context, b batch) error {
			callstate.Of(ctx).BeginPass(ctx, b)
			return at6(ctx, b)
		}, none},
		"a nested Each fails": {func(ctx context.Context, b batch) error {
			return Each(ctx, b, func(ctx context.Context, r *kgo.Record) error { return at6(ctx, batch{r, r}) })
		}, six},
		"marked more with Progress": {func(ctx context.Context, b batch) error {
			callstate.Of(ctx).Progress(8)
			return at6(ctx, b)
		}, callstate.Result{Handled: 8}},
	} {
		t.Run(name, func(t *testing.T) {
			q := newQueue(1 << 40)
			q.push(polled(0, 10))
			cfg := &Config{Panicked: func(string, any) error { return errPanicked }}
			call := beginNext(q.partition, &Run{ctx: t.Context(), cfg: cfg, handle: c.wrapper}, nil)
			defer q.main.finish(call)
			if err := call.invoke(); err == nil || call.result != c.want {
				t.Errorf("got %+v with error %v, want %+v with an error", call.result, err, c.want)
			}
			if got := q.Offsets().Position.Offset; got > 0 && name != "marked more with Progress" {
				t.Errorf("got position %d before the call is settled, want nothing to commit", got)
			}
		})
	}
}
