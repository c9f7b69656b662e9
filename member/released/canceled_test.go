package released

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

func TestCanceledLoopThatReturnsNilLosesNoRecord(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(30)
		handle := func(ctx context.Context, records []*kgo.Record) error {
			for _, r := range records {
				if w.save(ctx, time.Second, r) != nil {
					return nil
				}
			}
			return nil
		}
		first := w.start(member.Config{}, handle)
		time.Sleep(5 * time.Second)
		w.stopWithin(16*time.Second, first, nil)
		w.start(member.Config{}, handle)
		time.Sleep(40 * time.Second)
		w.want(outcome{committed: 30, saved: 30, maxRepeats: 20})
	})
}
