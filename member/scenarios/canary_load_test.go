package scenarios

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestCanaryDoesNotDelayReplanOnLoad(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
		k.CreateTopic("orders", 24)
		var hot atomic.Pointer[[]member.PartitionStatus]
		hot.Store(new([]member.PartitionStatus))
		config := member.Config{Group: "billing", Topics: []string{"orders"}}
		config.ReplanOnLoad.Every = 5 * time.Second
		config.Weights = func(context.Context, []assign.Topic) (map[string][]float64, error) {
			weights := slices.Repeat([]float64{1}, 24)
			for _, p := range *hot.Load() {
				weights[p.Partition] = 3
			}
			return map[string][]float64{"orders": weights}, nil
		}
		var m *membertest.Member
		for _, track := range []string{"canary", "", ""} {
			m = k.Start(withCanaryRule(config, track), func(context.Context, []*kgo.Record) error { return nil })
		}
		time.Sleep(150 * time.Second) // futile rebalances would have raised the backoff by now

		owned := m.Partitions()
		hot.Store(&owned)
		time.Sleep(25 * time.Second)
		if got := m.Health().Owned; got >= len(owned) {
			t.Errorf("the hot member has %d partitions, want fewer than %d", got, len(owned))
		}
	})
}
