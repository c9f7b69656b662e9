package features

import (
	"context"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member"
)

// The coordinator takes seconds for each request, and serves a connection's requests one at a time. One
// heartbeat after another would renew every lease with time to spare, so the group must only slow down.
func TestAGroupComesThroughASlowCoordinator(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const partitions, session, perRequest = 6, 30 * time.Second, 2500 * time.Millisecond
	c := cluster.Shared(t)
	coordinator := c.NodeIDs()[0]
	topic, group := harness.NewTopic(t, c, partitions), harness.GroupAt(t, c, coordinator)
	leaders, handled := &team{ledger: harness.NewLedger(t)}, harness.NewRecordLog()
	handled.Before = func(ctx context.Context, _ *kgo.Record) error {
		xtime.Sleep(ctx, 100*time.Millisecond)
		return nil
	}
	written := startPacedWriter(t, c, topic, 50*time.Millisecond)

	link := greynet.Over(new(net.Dialer).DialContext)
	t.Cleanup(link.Close)
	var runners []*harness.Runner
	for process := range 3 {
		runners = append(runners, harness.StartRunner(t, c, group, topic, handled, func(cfg *member.Config) {
			cfg.Lead, cfg.CommitInterval = leaders.lead(process), 0 // the default
			cfg.Client = append(cfg.Client, kgo.Dialer(link.Dial), kgo.SessionTimeout(session), kgo.HeartbeatInterval(time.Second))
		}))
		awaitOwned(t, slices.Repeat([]int{partitions / len(runners)}, len(runners)), runners...)
	}
	harness.Eventually(t, "a member leads", func() (bool, string) { return len(leaders.ledger.Entries()) > 0, "" })
	wantOneTermAndNoLoss := func(when string) {
		t.Helper()
		if terms := harness.Terms(leaders.ledger.Entries()); len(terms) != 1 || terms[0].Returned != 0 {
			t.Errorf("%s: got the terms %+v, want one that has not ended", when, terms)
		}
		for process, r := range runners {
			for _, e := range slices.Concat(r.All(member.EventLost), r.All(member.EventFenced)) {
				t.Errorf("%s: member %d got the event %s (%v), want it to keep its lease", when, process, e.Kind, e.Err)
			}
		}
		if t.Failed() {
			t.FailNow()
		}
	}
	wantOneTermAndNoLoss("before the fault")

	link.Slow(c.Address(coordinator), perRequest)
	time.Sleep(3 * session) // long enough for a queue of requests to outgrow the session
	wantOneTermAndNoLoss("with a slow coordinator")

	// A follower stops under load. Unless it commits, its successors get its last records again.
	leader := harness.Terms(leaders.ledger.Entries())[0].Process
	first, second := runners[(leader+1)%3], runners[(leader+2)%3]
	id, _ := first.Client().GroupMetadata()
	first.MustClose(t)
	hasLeft(t, c, group, member.ClassicProtocol, id)
	awaitOwned(t, []int{3, 3}, runners[leader], second)
	records := written()
	handled.AwaitDistinct(t, records)
	wantOneTermAndNoLoss("after a follower stopped")

	second.MustClose(t)
	runners[leader].MustClose(t)
	for process, r := range runners {
		if r.AwaitReturn(t); r.Failed != nil {
			t.Errorf("Run of member %d returned %v, want nil", process, r.Failed)
		}
	}
	if twice := handled.Redelivered(); len(twice) > 0 {
		t.Errorf("got %d redelivered records, want none: %.100v", len(twice), twice)
	}
	if sum := harness.CommittedSum(t, c, group); sum != int64(records) {
		t.Errorf("got %d committed offsets, want %d", sum, records)
	}
}
