package transact_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// No output and no error would otherwise mean that the record is filtered.
func TestCanceledTransformFinishesNoRecord(t *testing.T) {
	for _, cause := range []string{"shutdown", "lease"} {
		t.Run(cause, func(t *testing.T) {
			test(t, 1, func(t *testing.T, p *pipeline) {
				var hung atomic.Bool
				transform := func(ctx context.Context, r *kgo.Record) ([]*kgo.Record, error) {
					if r.Offset == 9 && !hung.Swap(true) {
						<-ctx.Done()
						return nil, nil
					}
					return forward(ctx, r)
				}
				cfg := config(kgo.SessionTimeout(20*time.Second), kgo.HeartbeatInterval(500*time.Millisecond))
				p.send(10)
				m := p.start(cfg, transform)
				time.Sleep(5 * time.Second)
				if cause == "shutdown" {
					_ = m.Stop()
					m = p.start(cfg, transform)
				} else {
					p.Hang()
					time.Sleep(18500 * time.Millisecond) // between the lease and the session
					p.Recover()
				}
				m.WaitCommitted()
				p.expect()
			})
		})
	}
}
