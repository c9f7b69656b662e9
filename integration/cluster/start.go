package cluster

import (
	"context"
	"testing"
)

// ownClusters lets two tests at a time have their own clusters, in addition to the shared cluster.
// More would slow each other down.
var ownClusters = newTestLimit(2)

// Start starts a cluster for one test, and removes it when the test or the process ends. If the
// test failed, it logs the tail of each node's log.
//
// At most two tests have their own clusters at a time, so a test's first Start may wait for another
// test to end; call t.Parallel before it. Further calls in that test and its subtests do not wait.
// Without a Docker engine the test fails; it is never skipped.
func Start(t testing.TB, options ...Option) *Cluster {
	t.Helper()
	t.Cleanup(ownClusters.acquire(t.Name()))
	c, err := start(t.Context(), "", t.Logf, options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.logFailure(t)
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// logFailure prints the nodes' logs if the test has failed.
func (c *Cluster) logFailure(t testing.TB) {
	if t.Failed() {
		t.Logf("Kafka cluster %s:\n%s", c.name, c.logTails(context.Background()))
	}
}
