package released

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

func TestReadinessReturnsTwoMinutesAfterTheOnlyRecordFailed(t *testing.T) {
	run(t, 2, func(w *world) {
		w.produce(1)
		m := w.start(production, w.saveEach(time.Millisecond, 0))
		time.Sleep(115 * time.Second)
		w.wantUnready(m, member.HealthStarting)
		time.Sleep(10 * time.Second)
		w.wantReady(m)
		w.want(outcome{committed: 1, dead: []int{0}})
	})
}

func TestReadinessReturnsAfterTheFailingPartitionHasMoved(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(1)
		m := w.start(production, func(context.Context, []*kgo.Record) error { return errDown })
		time.Sleep(5 * time.Second)
		w.wantError(m.SetTraits(member.Traits{Draining: true}), nil)
		w.start(production, w.saveEach(time.Millisecond))
		w.wantAllSavedAfter(30 * time.Second)
		w.wantUnready(m, member.HealthStarting)
		time.Sleep(2 * time.Minute)
		w.wantReady(m)
	})
}

func TestReadinessIsWithheldFromABrokenReleaseUnderTraffic(t *testing.T) {
	slowtest.SkipIfShort(t)
	run(t, 2, func(w *world) {
		m := w.start(production, func(context.Context, []*kgo.Record) error { return errInvalid })
		for range 4 {
			w.produce(1)
			for range 90 {
				time.Sleep(time.Second)
				w.wantUnready(m, member.HealthStarting)
			}
		}
	})
}

func TestReadinessIsWithheldAgainAfterALaterFailure(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(1)
		m := w.start(production, func(context.Context, []*kgo.Record) error { return errInvalid })
		time.Sleep(3 * time.Minute)
		w.wantReady(m)
		w.produce(1)
		time.Sleep(time.Second)
		w.wantUnready(m, member.HealthStarting)
	})
}

func TestReadinessIsWithheldWhileTheFirstRecordIsRetried(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(1)
		cfg := production
		cfg.Backoff = func(int) time.Duration { return 4 * time.Minute }
		m := w.start(cfg, func(context.Context, []*kgo.Record) error { return errDown })
		time.Sleep(3 * time.Minute)
		w.wantUnready(m, member.HealthStarting)
	})
}
