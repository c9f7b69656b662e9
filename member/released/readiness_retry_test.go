package released

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

func TestReadinessIgnoresARetryFromAnEarlierRelease(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(1)
		cfg := member.Config{RetryDelays: []time.Duration{20 * time.Second}, OnFailure: member.DeadLetterPermanent}
		fail := member.Each(func(context.Context, *kgo.Record) error { return errDown })
		former := w.start(cfg, fail)
		time.Sleep(10 * time.Second)
		w.wantUnready(former, member.HealthStarting)
		if err := former.Stop(); err != nil {
			t.Fatal(err)
		}

		m := w.start(cfg, fail)
		time.Sleep(30 * time.Second)
		if h := m.Health(); !h.Ready() {
			t.Errorf("got the health %v, want it ready", h)
		}
		w.wantError(m.Health().Err, errDown)
	})
}
