package harness

import (
	"context"
	"testing"

	"github.com/groupkit/groupkit/integration/cluster"
)

// A ClusterTest has a cluster to itself, and restarts the brokers that it kills.
type ClusterTest struct {
	Name string
	Run  func(*testing.T, *cluster.Cluster)
}

// RunOnOwnCluster starts a cluster, and runs the tests on it in order until one fails.
func RunOnOwnCluster(t *testing.T, tests []ClusterTest) {
	c := cluster.Start(t, cluster.WithDynamicQuorum(), cluster.WithProperty("auto.create.topics.enable", "true"),
		// Otherwise the controller moves leaders back every 5 minutes.
		cluster.WithProperty("auto.leader.rebalance.enable", "false"))
	for _, test := range tests {
		if !t.Run(test.Name, func(t *testing.T) { test.Run(t, c) }) {
			return // the cluster may be in any state
		}
	}
}

// Kill kills a node, and returns a function that restarts it. Otherwise it is restarted when the
// test ends.
func Kill(t *testing.T, c *cluster.Cluster, id int32) (restart func()) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	defer cancel()
	if err := c.Kill(ctx, id); err != nil {
		t.Fatal(err)
	}
	dead := true
	restart = func() {
		t.Helper()
		if !dead {
			return
		}
		dead = false
		ctx, cancel := context.WithTimeout(context.Background(), 2*Patience)
		defer cancel()
		if err := c.Restart(ctx, id); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		if !t.Failed() {
			restart()
		}
	})
	return restart
}
