package consume_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// The second call has the offsets 1 to 8, and is canceled at 4.
func TestWrappedEachThatHidesItsCancellationFinishesOnlyWhatProgressMarked(t *testing.T) {
	inWorld(t, 30, func(t *testing.T, w *world) {
		m := w.Start(configure(member.Config{}), func(ctx context.Context, records []*kgo.Record) error {
			err := member.Each(func(ctx context.Context, r *kgo.Record) error {
				if r.Offset == 4 {
					member.Progress(ctx, 2)
					<-ctx.Done()
				}
				return nil
			})(ctx, records)
			if ctx.Err() != nil {
				return nil
			}
			return err
		})
		w.want(3)
		if err := m.Stop(); err != nil {
			t.Errorf("got %v from the shutdown, want nil", err)
		}
		w.want(3)
	})
}

// A larger call would make a revocation wait for many writes.
func TestWrappedEachBeforeASinkGetsAtMostOneBatch(t *testing.T) {
	inWorld(t, 100, func(t *testing.T, w *world) {
		validate := member.Each(func(context.Context, *kgo.Record) error { return nil })
		sink := member.Sink(member.SinkConfig{MaxRecords: 4}, func(context.Context, []*kgo.Record) error {
			time.Sleep(time.Second)
			return nil
		})
		m := w.Start(configure(member.Config{}), func(ctx context.Context, records []*kgo.Record) error {
			if err := validate(ctx, records); err != nil {
				return err
			}
			return sink(ctx, records)
		})
		m.WaitCommitted()
		for _, call := range m.Calls() {
			if got := len(call.Records); got > 4 {
				t.Errorf("got a call of %d records, want at most 4", got)
			}
		}
	})
}
