package cluster_test

import (
	"testing"

	"github.com/groupkit/groupkit/integration/cluster"
)

// The session is long enough to outlast the broker's start on a busy machine.
func TestRestartRightAfterKillWithZooKeeper(t *testing.T) {
	cluster.Full(t)
	c := cluster.Start(t, cluster.WithZooKeeper(), cluster.WithNodes(1), cluster.WithProperty("zookeeper.session.timeout.ms", "30000"))
	if err := c.Kill(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	if err := c.Restart(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
}
