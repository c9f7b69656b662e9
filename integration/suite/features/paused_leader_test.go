package features

import (
	"testing"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/soak"
)

// SIGSTOP cannot be simulated, so this fault of the soak also runs in CI, on the cluster
// that the suite has started anyway.
func TestPausedLeaderIsReplacedAndFenced(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]func(*testing.T, *cluster.Cluster){"group": soak.PauseGroupLeader, "election": soak.PauseElectionLeader} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t, cluster.Shared(t))
		})
	}
}
