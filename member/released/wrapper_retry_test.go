package released

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

// retryingTransaction tries a transaction up to three times, each with a new Each. fails decides about each write.
func (w *world) retryingTransaction(fails func(try int) bool, marks bool) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) (err error) {
		for try := range 3 {
			write := func(*kgo.Record) error {
				if fails(try) {
					return member.Unavailable(errDown)
				}
				return nil
			}
			err = eachInTransaction(write, func(ctx context.Context, written []*kgo.Record) error {
				return w.save(ctx, time.Millisecond, written...)
			})(ctx, records)
			if err == nil {
				break
			}
		}
		if err == nil && marks {
			member.Progress(ctx, len(records))
		}
		return err
	}
}

func firstServerIsDown(try int) bool { return try == 0 }

func TestRetriedTransactionIsToldToCallProgress(t *testing.T) {
	const cure = "call Progress after the commit"
	for name, cfg := range map[string]member.Config{"one record": {}, "a batch": {BatchWait: time.Second}} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(10)
				var log capture.Log
				cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
				m := w.start(cfg, w.retryingTransaction(firstServerIsDown, false))
				time.Sleep(30 * time.Second)
				if err := m.Health().Err; !strings.Contains(fmt.Sprint(err), cure) {
					w.Errorf("got the health error %v, want one that says %q", err, cure)
				}
				failures := log.LinesWith("although Each")
				if len(failures) == 0 || len(log.LinesWith(cure)) != len(failures) {
					w.Errorf("got the logged failures %q, want each to say %q", failures, cure)
				}
			})
		})
	}
}

func TestRetriedTransactionCountsOnceWithProgress(t *testing.T) {
	var writes counter
	for name, fails := range map[string]func(int) bool{
		"the first server is down": firstServerIsDown,
		"every fifth write fails":  func(int) bool { return writes.add()%5 == 0 },
	} {
		for _, style := range []string{"batch", "RunPartitions"} {
			t.Run(name+"/"+style, func(t *testing.T) {
				run(t, 1, func(w *world) {
					m := handlerStyles[style](w, member.Config{}, w.retryingTransaction(fails, true))
					w.traffic(3, 20*time.Second)
					w.wantAllSavedAfter(20 * time.Second)
					w.wantError(m.Health().Err, nil)
				})
			})
		}
	}
}
