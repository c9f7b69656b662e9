package integration

import (
	"context"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

func TestMain(m *testing.M) {
	harness.ProcessMain(harness.Consume)
	cluster.Main(m)
}

// TestSmoke shows each of groupkit's main features on a real Kafka. It is the only such test
// in `make test`, so it must stay short and need only Go and Docker.
func TestSmoke(t *testing.T) {
	t.Parallel()
	harness.RunOnOwnCluster(t, []harness.ClusterTest{
		{Name: "the computed coordinator matches FindCoordinator", Run: computedCoordinatorMatchesFindCoordinator},
		{Name: "a custom assignor decides who consumes", Run: customAssignorDecides},
		{Name: "the group's leader is found behind several fetches of commits", Run: leaderIsFoundBehindCommits},
		{Name: "Lead fails over and no record is lost", Run: leaderProcessIsReplaced},
		{Name: "a killed controller is replaced", Run: controllerIsReplaced},
		{Name: "a killed partition leader is replaced in replica order", Run: partitionLeaderIsReplaced},
	})
}

// customAssignorDecides uses an uneven assignment, which no built-in assignor or fallback would produce.
func customAssignorDecides(t *testing.T, c *cluster.Cluster) {
	const partitions, records = 6, 600
	const canaryPartition = 4
	pinned := assign.New("pinned", func(g assign.Group) (assign.Plan, error) {
		plan := assign.NewPlan(g)
		for _, m := range g.Members {
			isCanary := m.Labels["role"] == "canary"
			for p := range int32(partitions) {
				isWanted := isCanary == (p == canaryPartition)
				if isWanted || len(g.Members) == 1 {
					plan.Give(m.ID, g.Topics[0].Name, p)
				}
			}
		}
		return plan, nil
	})
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	start := func(role string) *harness.Consumer {
		return harness.StartConsumer(t, c, group, topic, func(cfg *member.Config) {
			cfg.Protocols = []member.Protocol{{Assignor: pinned}}
			cfg.Traits.Labels = map[string]string{"role": role}
		})
	}
	stable, canary := start("stable"), start("canary")
	assignment := harness.WaitStable(t, c, group, topic, 2, partitions)
	owner := assignment.Owners()[topic][canaryPartition]
	if owner != canary.ID() || assignment.Count(owner) != 1 {
		t.Fatalf("got the assignment %v, want %s to own only partition %d", assignment, canary.ID(), canaryPartition)
	}

	harness.Produce(t, c, topic, records)
	harness.Eventually(t, "all records are handled, some by the canary", func() (bool, string) {
		all, ofCanary := harness.Distinct(stable, canary), harness.Distinct(canary)
		return all == records && ofCanary > 0, fmt.Sprintf("the canary handled %d of %d records", ofCanary, all)
	})
}

// leaderIsFoundBehindCommits writes over 3 MiB of commits after the last rebalance. A fetch of 1 MiB then ends in
// the middle of a batch.
func leaderIsFoundBehindCommits(t *testing.T, c *cluster.Cluster) {
	topic, group := harness.NewTopic(t, c, 1), harness.UniqueName(t, "group")
	reader := harness.StartReader(t, c, group, topic)
	leader, generation := reader.AwaitMembership(t)
	harness.Flood(t, c, harness.Neighbor(group), topic, 30_000)

	// Without the option, a busy machine could exceed the default time limit.
	in := inspect.New(harness.NewClient(t, c), inspect.LogBudget(0, 0, harness.Patience))
	answer, err := in.Groups(t.Context(), group)
	if err != nil || len(answer.Data) != 1 {
		t.Fatal(err, answer.Errors)
	}
	got := answer.Data[0]
	if got.Leader == nil || *got.Leader != leader || got.Generation == nil || *got.Generation != generation {
		t.Errorf("got %+v with the warnings %v, want the leader %s of generation %d", got, answer.Warnings, leader, generation)
	}
}

// controllerDeadline limits the time from a controller's death until its successor is shown. It
// applies only when benchmarking.
const controllerDeadline = 20 * time.Second

// controllerIsReplaced kills the active controller.
func controllerIsReplaced(t *testing.T, c *cluster.Cluster) {
	in := inspect.New(harness.NewClient(t, c))
	// A node that fetches before it knows its role briefly appears as an observer.
	before := harness.ControllerOf(t, in, func(c inspect.Controller) bool { return len(c.Voters) == 3 && len(c.Observers) == 0 }, harness.Patience)
	before = harness.SameAsTool(t, c, in, before)
	if len(before.Voters) != 3 || len(before.Observers) != 0 || *before.Mode != "kraft" || *before.Source != "DescribeQuorum" {
		t.Errorf("got %+v, want a KRaft quorum of 3 voters from DescribeQuorum", before)
	}
	for _, voter := range before.Voters {
		if voter.Node == *before.Node && (voter.Lag == nil || *voter.Lag != 0 || voter.LogEndOffset == nil) {
			t.Errorf("got %+v for the controller's own replica, want lag 0", voter)
		}
	}
	harness.ControllerOf(t, in, func(now inspect.Controller) bool {
		for _, voter := range now.Voters {
			if voter.Lag == nil || *voter.Lag > 1000 {
				return false
			}
		}
		return true
	}, harness.Patience)

	killed := *before.Node
	late := harness.MeasureDelays(t, c)
	killing := time.Now()
	harness.Kill(t, c, killed)
	after, shown := harness.AwaitNextController(t, c, killed)
	took := shown.Sub(killing)
	busy := late.Between(killing, shown)
	t.Logf("controller %d was replaced by %d; shown after %v, including %v of broker delays", killed, *after.Node, took.Round(time.Millisecond), busy.Round(time.Millisecond))
	if harness.Benchmarking() && took-busy > controllerDeadline {
		t.Errorf("the new controller was shown after %v, want at most %v", took-busy, controllerDeadline)
	}
	if *after.Epoch <= *before.Epoch {
		t.Errorf("got epoch %d, want more than %d", *after.Epoch, *before.Epoch)
	}
	harness.SameAsTool(t, c, inspect.New(harness.NewClient(t, c)), after)
}

func computedCoordinatorMatchesFindCoordinator(t *testing.T, c *cluster.Cluster) {
	client := harness.NewClient(t, c)
	names := harness.GroupNames()
	others := kadm.NewClient(harness.NewClient(t, c))
	var answer inspect.Answer[[]inspect.Coordinator]
	harness.Eventually(t, "all computed coordinators match FindCoordinator", func() (bool, string) {
		var err error
		answer, err = inspect.New(client).Coordinators(t.Context(), names...)
		if err != nil || answer.Err() != nil || len(answer.Warnings) > 0 {
			return false, fmt.Sprint(err, answer.Err(), answer.Warnings)
		}
		// Cross-check with kadm and another client.
		named := others.FindGroupCoordinators(t.Context(), names...)
		for _, row := range answer.Data {
			brokers := named[row.Name]
			if brokers.Err != nil {
				return false, fmt.Sprintf("%q: %v", row.Name, brokers.Err)
			}
			if row.Leader == nil || *row.Leader != brokers.NodeID || row.Coordinator == nil || *row.Coordinator != brokers.NodeID || row.Agrees == nil || !*row.Agrees {
				return false, fmt.Sprintf("%q with hash %d in partition %d: leader %v, FindCoordinator %d", row.Name, row.Hash, *row.Partition, harness.Show(row.Leader), brokers.NodeID)
			}
		}
		return true, ""
	})
	rows := map[string]inspect.Coordinator{}
	negative, smallest := 0, 0
	for _, row := range answer.Data {
		rows[row.Name] = row
		if row.Hash < 0 {
			negative++
		}
		if row.Hash == math.MinInt32 {
			smallest++
		}
	}
	if len(rows) < 1000 || negative < 300 || smallest < 3 {
		t.Errorf("got %d names, %d negative hashes and %d of MinInt32; want at least 1000, 300 and 3", len(rows), negative, smallest)
	}
}

// leaderProcessIsReplaced kills the process that runs Lead, while records arrive.
func leaderProcessIsReplaced(t *testing.T, c *cluster.Cluster) {
	const partitions = 6
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	processes := make([]*harness.Process, 3)
	for i := range processes {
		processes[i] = harness.StartProcessOf(t, harness.ProcessConfig{Seeds: c.Seeds(), Group: group, Topic: topic})
	}
	before := harness.WaitStable(t, c, group, topic, len(processes), partitions)
	leader := harness.OnlyLeader(t, processes)
	dead := leader.MemberID()

	// Records arrive before, during and after the failover.
	producer := harness.NewClient(t, c, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	ctx, stop := context.WithCancel(t.Context())
	total, produced := 0, make(chan struct{})
	go func() {
		defer close(produced)
		for ctx.Err() == nil {
			// Finish the record in flight even if ctx is canceled.
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), harness.Patience)
			err := producer.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint(total))).FirstErr()
			cancel()
			if err != nil {
				t.Errorf("producing record %d: %v", total, err)
				return
			}
			total++
		}
	}()
	t.Cleanup(func() { stop(); <-produced })
	harness.Eventually(t, "every process handles records", func() (bool, string) {
		counts := harness.HandledCounts(processes)
		return counts[0] > 0 && counts[1] > 0 && counts[2] > 0, fmt.Sprint(counts)
	})

	leader.Kill(t)
	var rest []*harness.Process
	for _, p := range processes {
		if p != leader {
			rest = append(rest, p)
		}
	}
	next := harness.OnlyLeader(t, rest)
	after := harness.WaitStable(t, c, group, topic, 2, partitions)
	if _, there := after[dead]; there || before.Count(dead) == 0 {
		t.Errorf("the killed leader %s had %d partitions, and the assignment is now %v; want some before, and the leader gone", dead, before.Count(dead), after)
	}

	stop()
	<-produced
	harness.Eventually(t, fmt.Sprintf("all %d records are handled", total), func() (bool, string) {
		missing := 0
		for i := range total {
			if !harness.HandledByAny(processes, fmt.Sprint(i)) {
				missing++
			}
		}
		return missing == 0, fmt.Sprintf("%d are missing", missing)
	})
	started, resigned := next.Terms()
	if started != 1+resigned {
		t.Errorf("the new leader's Lead started %d times with %d finished terms, want once per term", started, resigned)
	}
}
