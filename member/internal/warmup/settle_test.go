package warmup

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

func TestABatchLetsTheMovesOfALaterRebalanceStartFirst(t *testing.T) {
	const ms, timeout = time.Millisecond, 10 * time.Second
	for name, test := range map[string]struct {
		prepared   time.Duration
		rebalances []time.Duration
		want       time.Duration
	}{
		"no later rebalance":        {100 * ms, nil, 100 * ms},
		"long after a rebalance":    {5000 * ms, []time.Duration{2000 * ms}, 5000 * ms},
		"just after a rebalance":    {5000 * ms, []time.Duration{4900 * ms}, 4900*ms + settleTime},
		"between two rebalances":    {5000 * ms, []time.Duration{4900 * ms, 5100 * ms}, 5100*ms + settleTime},
		"ready before a rebalance":  {5000 * ms, []time.Duration{5100 * ms}, 5000 * ms},
		"the timeout still applies": {9900 * ms, []time.Duration{9800 * ms}, timeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, rejoins := time.Now(), make(chan time.Duration, 10)
				tracker := New(Config{
					Timeout: timeout,
					Failing: func() map[kgox.TopicPartition]bool { return nil },
					Prepare: func(_ kgox.TopicPartition, done func()) { time.AfterFunc(test.prepared, done) },
					Retain:  func(func(kgox.TopicPartition) bool) {},
					Rejoin:  func(string) { rejoins <- time.Since(began) },
				})
				listed := []memberbytes.Partitions{{"t": {0}}}
				tracker.Assigned(listed, nil)
				for _, at := range test.rebalances {
					time.Sleep(at - time.Since(began))
					tracker.Assigned(listed, nil)
				}
				time.Sleep(2 * timeout)
				if len(rejoins) != 1 {
					t.Fatalf("got %d rejoins, want 1", len(rejoins))
				}
				if got := <-rejoins; got != test.want {
					t.Errorf("rejoined after %s, want %s", got, test.want)
				}
				if report := tracker.Report(); len(report) != 1 || !report[0].Ready {
					t.Errorf("got report %+v, want one ready batch", report)
				}
			})
		})
	}
}
