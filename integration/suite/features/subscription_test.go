package features

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// Two members add and remove a topic that has traffic. Only revocations commit, so a missed one redelivers records.
func TestSubscriptionChangesHandleEachRecordOnce(t *testing.T) {
	t.Parallel()
	for name, protocol := range map[string]member.GroupProtocol{"classic": member.ClassicProtocol, "KIP-848": member.ConsumerProtocol} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.Shared(t)
			idle := harness.NewTopic(t, c, 2)
			busy := harness.NewTopic(t, c, 2)
			group := harness.UniqueName(t, "group")
			handled := harness.NewRecordLog()
			configure := func(cfg *member.Config) {
				cfg.GroupProtocol = protocol
				cfg.CommitInterval = time.Hour
			}
			a := harness.StartRunner(t, c, group, idle, handled, configure)
			b := harness.StartRunner(t, c, group, idle, handled, configure)
			awaitOwned(t, []int{1, 1}, a, b)
			stop := startPacedWriter(t, c, busy, 20*time.Millisecond)

			a.Client().AddConsumeTopics(busy)
			b.Client().AddConsumeTopics(busy)
			awaitOwned(t, []int{2, 2}, a, b)
			handled.AwaitMore(t, 20)
			a.Client().PurgeTopicsFromConsuming(idle, busy)
			awaitOwned(t, []int{0, 4}, a, b)
			handled.AwaitMore(t, 20)
			b.Client().PurgeTopicsFromConsuming(busy)
			awaitOwned(t, []int{0, 2}, a, b)
			if got, want := harness.CommittedSum(t, c, group), int64(handled.Distinct()); got != want {
				t.Errorf("got %d committed records after the removal, want the %d handled ones", got, want)
			}

			a.Client().AddConsumeTopics(busy)
			awaitOwned(t, []int{2, 2}, a, b)
			handled.AwaitDistinct(t, stop())
			if again := handled.Redelivered(); len(again) > 0 {
				t.Errorf("got the redelivered records %v, want none", again)
			}
			for _, r := range []*harness.Runner{a, b} {
				harness.Eventually(t, "the member is healthy", func() (bool, string) {
					h := r.Health()
					return h.Ready() && h.Err == nil, h.String()
				})
			}
			t.Logf("%d records were handled", handled.Distinct())
		})
	}
}
