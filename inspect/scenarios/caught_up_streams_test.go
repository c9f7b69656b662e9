package scenarios

import (
	"context"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// The group passes each record of "orders" through two topics. After every check, each stage processes at most its
// rate, and new input may arrive.
func TestCaughtUpFollowsRecordsThroughRepartitionTopics(t *testing.T) {
	repartitions := []string{"billing-z-repartition", "billing-a-repartition"}
	for name, c := range map[string]struct {
		topics  []string
		rates   [3]int64
		traffic int
		want    string
		passed  bool // the first 10 records have passed the last stage
	}{
		"slower stages":         {repartitions, [3]int64{10, 4, 2}, 0, "caught up", true},
		"under traffic":         {repartitions, [3]int64{10, 4, 2}, 2, "caught up", true},
		"the last stage hangs":  {repartitions, [3]int64{10, 4, 0}, 0, "behind", false},
		"a foreign-key join":    {[]string{"billing-j-subscription-registration-topic", "billing-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic"}, [3]int64{10, 4, 2}, 0, "caught up", true},
		"another group's names": {[]string{"audit-z-repartition", "billing-a"}, [3]int64{10, 4, 2}, 0, "caught up", false},
	} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			b := newBacklog(t)
			topics := append([]string{"orders"}, c.topics...)
			for _, topic := range c.topics {
				b.must(b.CreateTopic(topic, 1, nil))
			}
			for _, topic := range topics {
				b.commit(topic, 0, "")
			}
			var committed [3]int64
			step := func(state inspect.CatchUp) {
				if state.CaughtUp {
					return
				}
				for i := 2; i >= 0; i-- {
					n := min(c.rates[i], b.PartitionInfo(topics[i], 0).HighWatermark-committed[i])
					if i < 2 {
						b.write(b.client, topics[i+1], 0, int(n))
					}
					committed[i] += n
					b.commit(topics[i], committed[i], "")
				}
				b.write(b.client, "orders", 0, c.traffic)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			answer, err := inspect.New(b.NewClient(t)).WaitCaughtUp(ctx, "billing", step)
			if got := verdictOf(answer, err); got != c.want || (committed[2] >= 10) != c.passed {
				t.Errorf("%s: got %q (%v) at the offsets %v, want %q, and all records passed: %t", name, got, err, committed, c.want, c.passed)
			}
		})
	}
}
