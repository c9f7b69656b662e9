package cluster_test

import (
	"testing"

	"github.com/groupkit/groupkit/integration/cluster"
)

// The session exceeds the minute for which a broker tries to register by default.
func TestPatienceLetsAKilledNodeOutwaitItsSession(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Start(t, cluster.WithNodes(1), cluster.WithPatience(), cluster.WithProperty("broker.session.timeout.ms", "70000"))
	if err := c.Kill(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	if err := c.Restart(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
}
