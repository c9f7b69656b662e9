package features

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// TestMembersOnTheOldestSupportedKafka runs the library against Kafka 3.9, whose group coordinator is
// a different implementation from that of Kafka 4.
func TestMembersOnTheOldestSupportedKafka(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	for name, option := range map[string]cluster.Option{"KRaft": cluster.WithVersion("3.9.2"), "ZooKeeper": cluster.WithZooKeeper()} {
		t.Run(name, func(t *testing.T) {
			c := cluster.Start(t, option, cluster.WithPatience(), cluster.WithProperty("zookeeper.session.timeout.ms", "40000"))
			for name, run := range runScenarios {
				t.Run(name, func(t *testing.T) { run(t, c, member.ClassicProtocol) })
			}
			t.Run("a rolling deploy", func(t *testing.T) { productionConfigIsDeployed(t, c) })
			t.Run("an election", func(t *testing.T) { electionHasASuccessor(t, c) })
		})
	}
}

// productionConfigIsDeployed restarts each member of a group with the tuned options of
// docs/start/production-checklist.md and a leader hook, under live traffic.
func productionConfigIsDeployed(t *testing.T, c *cluster.Cluster) {
	const size, partitions = 3, 6
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	b := harness.NewRecordLog()
	var (
		mu      sync.Mutex
		leading bool
		tokens  []int64
	)
	lead := func(ctx context.Context, term member.Term) error {
		mu.Lock()
		if leading {
			t.Errorf("the term with token %d began before the previous term ended", term.FencingToken().Number)
		}
		leading, tokens = true, append(tokens, term.FencingToken().Number)
		mu.Unlock()
		<-ctx.Done()
		mu.Lock()
		defer mu.Unlock()
		leading = false
		return nil
	}
	var all []*harness.Runner
	start := func(seat int) *harness.Runner {
		r := harness.StartRunner(t, c, group, topic, b, func(cfg *member.Config) {
			cfg.HandOver, cfg.AutoBalance, cfg.Announce, cfg.StallTimeout, cfg.Lead = true, true, true, 5*time.Minute, lead
			cfg.Client = append(cfg.Client, kgo.InstanceID(fmt.Sprint("pod-", seat)))
		})
		all = append(all, r)
		return r
	}
	seats := make([]*harness.Runner, size)
	settle := func() {
		t.Helper()
		awaitOwned(t, []int{2, 2, 2}, seats...)
		harness.Eventually(t, "a member leads", func() (bool, string) {
			mu.Lock()
			defer mu.Unlock()
			return leading, fmt.Sprint(tokens)
		})
	}
	for i := range seats {
		seats[i] = start(i)
	}
	settle()
	written := startPacedWriter(t, c, topic, 10*time.Millisecond)
	for i := range seats {
		b.AwaitMore(t, 100)
		seats[i].Signal()
		seats[i].AwaitReturn(t)
		if err := seats[i].Failed; err != nil {
			t.Errorf("RunUntil returned %v, want nil", err)
		}
		seats[i] = start(i)
		settle()
	}
	b.AwaitMore(t, 100)
	b.AwaitDistinct(t, written())

	var tenures []tenure
	for _, r := range all {
		r.MustClose(t)
		tenures = append(tenures, tenuresOf(r)...)
	}
	noTwoOwners(t, tenures)
	if twice := b.Redelivered(); len(twice) > 0 {
		t.Errorf("got %d redelivered records, want none: %.100v", len(twice), twice)
	}
	if len(tokens) < 2 || !slices.IsSorted(tokens) || len(slices.Compact(slices.Clone(tokens))) != len(tokens) {
		t.Errorf("got the fencing tokens %v, want two or more that increase", tokens)
	}
}

func electionHasASuccessor(t *testing.T, c *cluster.Cluster) {
	election := harness.UniqueName(t, "election")
	patient := func(cfg *member.ElectionConfig) { cfg.SessionTimeout = 30 * time.Second }
	candidates := []*elector{elect(t, c, election, "first", patient), elect(t, c, election, "second", patient)}
	leader := awaitAgreement(t, candidates...)
	leader.leave(t)
	awaitAgreement(t, slices.DeleteFunc(candidates, func(e *elector) bool { return e == leader })...)
}
