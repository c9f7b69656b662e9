package features

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// The assignor also limits its moves, so the recovery takes a retry and then postponed moves.
func TestRecoveryFromAnAssignorThatFailsForAMinute(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, 12), harness.UniqueName(t, "group")
	written := startPacedWriter(t, c, topic, 20*time.Millisecond)

	unloaded := errors.New("the ring is not loaded")
	loaded := sync.OnceValue(func() time.Time { return time.Now().Add(time.Minute) })
	ring := assign.New("ring", func(g assign.Group) (assign.Plan, error) {
		if len(g.Members) < 3 || time.Now().Before(loaded()) {
			return assign.Plan{}, unloaded
		}
		return assign.Balanced{MaxMoves: 3}.Assign(g)
	})
	log := harness.NewRecordLog()
	start := func() *harness.Runner {
		return harness.StartRunner(t, c, group, topic, log, func(cfg *member.Config) { cfg.Protocols = []member.Protocol{{Assignor: ring}} })
	}
	leader := start()
	awaitOwned(t, []int{12}, leader)
	harness.Eventually(t, "the leader reports the assignor's error", func() (bool, string) {
		h := leader.Health()
		return h.Ready() && errors.Is(h.Err, unloaded), h.String()
	})

	began := time.Now()
	awaitOwned(t, []int{4, 4, 4}, leader, start(), start())
	t.Logf("balanced after %s, %d fallbacks and %d rebalances", time.Since(began).Round(time.Second), len(leader.All(member.EventFallback)), len(leader.All(member.EventPlanned)))
	log.AwaitDistinct(t, written())
	if err, twice := leader.Health().Err, log.Redelivered(); err != nil || len(twice) > 0 {
		t.Errorf("got the error %v and the redelivered records %v, want neither", err, twice)
	}
}

func TestRecoveryFromAHandlerThatHangsUntilItIsCanceled(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, 4), harness.UniqueName(t, "group")
	configure := func(cfg *member.Config) {
		cfg.StallTimeout = 10 * time.Second
		cfg.OnStall = member.StallRelease
	}
	log := harness.NewRecordLog()
	healthy := harness.StartRunner(t, c, group, topic, log, configure)
	sick := harness.StartHandler(t, c, group, topic, "sick", configure, func(ctx context.Context, _ *kgo.Record) error {
		<-ctx.Done()
		return ctx.Err()
	})
	awaitOwned(t, []int{2, 2}, healthy, sick)

	began := time.Now()
	before := len(healthy.All(member.EventAssigned))
	written := startPacedWriter(t, c, topic, 20*time.Millisecond)
	harness.Eventually(t, "the sick member has released every partition", func() (bool, string) {
		h := sick.Health()
		return healthy.Health().Owned == 4 && errors.Is(h.Err, member.ErrStalled), h.String()
	})
	log.AwaitDistinct(t, written())
	t.Logf("handled %d records after %s and %d rebalances", log.Distinct(), time.Since(began).Round(time.Second), len(healthy.All(member.EventAssigned))-before)
}
