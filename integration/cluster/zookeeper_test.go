package cluster_test

import (
	"testing"

	"github.com/groupkit/groupkit/integration/cluster"
)

// The session is the longest that ZooKeeper grants, so that it outlasts a slow start of the broker.
func TestRestartRightAfterKillWithZooKeeper(t *testing.T) {
	cluster.Full(t)
	c := cluster.Start(t, cluster.WithZooKeeper(), cluster.WithNodes(1), cluster.WithProperty("zookeeper.session.timeout.ms", "60000"))
	if err := c.Kill(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	if err := c.Restart(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
}
