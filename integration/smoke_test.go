package integration

import (
	"fmt"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// TestSmoke shows each of groupkit's main features on a real Kafka. It is the only test of this
// package in `make test`, so it must stay short and need only Go and Docker.
func TestSmoke(t *testing.T) {
	t.Parallel()
	runOnOwnCluster(t, []clusterTest{
		{"the computed coordinator matches FindCoordinator", computedCoordinatorMatchesFindCoordinator},
		{"a custom assignor decides who consumes", customAssignorDecides},
		{"Lead fails over and no record is lost", leaderProcessIsReplaced},
		{"a killed controller is replaced", controllerIsReplaced},
		{"a killed partition leader is replaced in replica order", partitionLeaderIsReplaced},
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
	start := func(role string) *consumer {
		return startConsumer(t, c, group, topic, func(cfg *member.Config) {
			cfg.Protocols = []member.Protocol{{Assignor: pinned}}
			cfg.Traits.Labels = map[string]string{"role": role}
		})
	}
	stable, canary := start("stable"), start("canary")
	assignment := harness.WaitStable(t, c, group, topic, 2, partitions)
	owner := assignment.Owners()[topic][canaryPartition]
	if owner != canary.id() || assignment.Count(owner) != 1 {
		t.Fatalf("got the assignment %v, want %s to own only partition %d", assignment, canary.id(), canaryPartition)
	}

	harness.Produce(t, c, topic, records)
	harness.Eventually(t, "all records are handled, some by the canary", func() (bool, string) {
		all, ofCanary := distinct(stable, canary), distinct(canary)
		return all == records && ofCanary > 0, fmt.Sprintf("the canary handled %d of %d records", ofCanary, all)
	})
}
