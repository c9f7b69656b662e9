package features

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

func TestLimitMovesKeepsItsPaceWithFailingWeightsAndARebuiltPlan(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const limit, interval = 2, 3 * time.Second
	c := cluster.Shared(t)
	topic := harness.NewTopic(t, c, 12)
	group := harness.UniqueName(t, "group")
	handled := harness.NewRecordLog()
	configure := func(cfg *member.Config) {
		cfg.Protocols = []member.Protocol{{Assignor: assign.LimitMoves(assign.CooperativeSticky(), limit)}}
		cfg.ReplanInterval = interval
		cfg.Weights = func(context.Context, []assign.Topic) (map[string][]float64, error) {
			return nil, errors.New("the metrics server is down")
		}
		cfg.OnPlan = func(_ context.Context, r member.Rebalance) (assign.Plan, error) {
			return assign.Plan{Assignment: r.Proposed.Assignment}, nil
		}
	}
	leader := harness.StartRunner(t, c, group, topic, handled, configure)
	awaitOwned(t, []int{12}, leader)
	stop := startPacedWriter(t, c, topic, 20*time.Millisecond)
	awaitOwned(t, []int{6, 6}, leader, harness.StartRunner(t, c, group, topic, handled, configure))
	handled.AwaitDistinct(t, stop())

	var last time.Time
	for _, e := range leader.All(member.EventRevoked) {
		t.Logf("%s revoked %v", e.Time.Format(time.StampMilli), e.Assigned[0].Partitions)
		if moves := len(e.Assigned[0].Partitions); moves > limit || e.Time.Sub(last) < interval {
			t.Errorf("got %d moves after %s, want at most %d after at least %s", moves, e.Time.Sub(last), limit, interval)
		}
		last = e.Time
	}
}
