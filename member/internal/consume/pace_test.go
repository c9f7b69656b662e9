package consume_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

type fetchCounter struct{ atomic.Int64 }

func (c *fetchCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == int16(kmsg.Fetch) {
		c.Add(1)
	}
}

// "in" gets a record each millisecond, and "out" one in 37. Only the calls of "in" take time.
func TestPollsArePacedOnlyBySlowCalls(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, c := range map[string]struct {
		topics  []string
		takes   time.Duration
		fetches int64
		wait    time.Duration // of the records whose calls are fast
	}{
		"fast":          {topics: []string{"in"}, fetches: 1100},
		"slow":          {topics: []string{"in"}, takes: 50 * time.Millisecond, fetches: 120},
		"fast and slow": {topics: []string{"in", "out"}, takes: 50 * time.Millisecond, fetches: 300, wait: 10 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 0, func(t *testing.T, w *world) {
				var fetches fetchCounter
				cfg := member.Config{Group: "g", Topics: c.topics, Client: []kgo.Opt{kgo.WithHooks(&fetches)}}
				m := w.Start(cfg, func(_ context.Context, records []*kgo.Record) error {
					if records[0].Topic == "in" && c.takes > 0 {
						time.Sleep(c.takes)
					} else if got := time.Since(records[0].Timestamp).Truncate(time.Millisecond); got > c.wait {
						t.Errorf("got a wait of %s, want at most %s", got, c.wait)
					}
					return nil
				})
				producer, err := kgo.NewClient(append(w.Client(), kgo.ProducerLinger(0))...)
				if err != nil {
					t.Fatal(err)
				}
				defer producer.Close()
				time.Sleep(5 * time.Second)
				for i := range 1200 {
					if i == 200 { // some calls have returned
						fetches.Store(0)
					}
					producer.ProduceSync(t.Context(), &kgo.Record{Topic: "in"})
					if i%37 == 0 {
						producer.ProduceSync(t.Context(), &kgo.Record{Topic: "out"})
					}
					time.Sleep(time.Millisecond)
				}
				if got := fetches.Load(); got > c.fetches {
					t.Errorf("got %d fetches, want at most %d", got, c.fetches)
				}
				m.WaitCommitted()
			})
		})
	}
}
