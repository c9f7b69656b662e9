package features

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// A static follower restarts with another topic, and later the topic that only it consumes grows.
func TestAStaticFollowerGetsANewTopicAndItsNewPartitions(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	orders, refunds, group := harness.NewTopic(t, c, 2), harness.NewTopic(t, c, 2), harness.UniqueName(t, "group")
	handled := harness.NewRecordLog()
	start := func(instance string, topics ...string) *harness.Runner {
		return harness.StartRunner(t, c, group, orders, handled, func(cfg *member.Config) {
			cfg.Topics, cfg.Protocols = topics, []member.Protocol{{Assignor: assign.Balanced{}}}
			cfg.Traits.MaxPartitions = map[string]int32{"leader": 1}[instance]
			cfg.Client = append(cfg.Client, kgo.InstanceID(instance), kgo.MetadataMaxAge(time.Hour))
			cfg.ReplanInterval = time.Second
		})
	}
	leader := start("leader", orders)
	harness.Eventually(t, "the first member leads", func() (bool, string) { return leader.Leading(), string(leader.State()) })
	follower := start("follower", orders)
	awaitOwned(t, []int{1, 1}, leader, follower)
	rebalances := len(leader.All(member.EventPlanned))

	follower.MustClose(t)
	follower = start("follower", orders)
	awaitOwned(t, []int{1, 1}, leader, follower)
	follower.MustClose(t)
	follower = start("follower", orders, refunds)
	harness.Produce(t, c, refunds, 10)
	handled.AwaitDistinct(t, 10)
	if got := len(leader.All(member.EventPlanned)) - rebalances; got != 1 {
		t.Errorf("got %d rebalances for an unchanged and a changed restart, want 1", got)
	}

	admin := kadm.NewClient(harness.NewClient(t, c))
	if _, err := admin.UpdatePartitions(t.Context(), 4, refunds); err != nil {
		t.Fatal(err)
	}
	// A rebalance may reach a broker that has not seen the change yet, so the test triggers more than one.
	// Without current counts it would take MetadataMaxAge, which is longer than the test waits.
	harness.Eventually(t, "the follower owns the new partitions", func() (bool, string) {
		leader.Replan("the topic grew")
		return follower.Health().Owned == 5, string(follower.State())
	})
}
