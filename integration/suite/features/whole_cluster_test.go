package features

import (
	"testing"

	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/integration/soak"
)

// TestElections runs the tests that kill brokers, one at a time on one cluster. Each broker is
// restarted before the next is killed. The last tests change the dynamic quorum.
func TestElections(t *testing.T) {
	t.Parallel() // Go resumes the last file's tests first, and this one takes longest
	harness.RunOnOwnCluster(t, []harness.ClusterTest{
		{"inspecting a topic does not create it", topicIsNotCreated},
		{"the manual shows the real output", electionsAreDocumented},
		{"a killed coordinator is replaced and members continue", coordinatorIsReplaced},
		{"terms outlive their coordinator", termsOutliveTheirCoordinator},
		{"members and their coordinator fail together", soak.CrashWithCoordinator},
		{"a preferred election restores leaders", preferredLeadersAreRestored},
		{"a preferred election is watched", preferredElectionIsWatched},
		{"the transactions topic is created on request only", transactionsTopicIsCreatedOnRequest},
		{"output is exactly once", outputIsExactlyOnce},
		{"the offsets topic is created on request only", offsetsTopicIsCreatedOnRequest},
		{"a removed voter becomes an observer", controllerObserves},
		{"a voter whose broker is fenced still votes", fencedBrokerVotes},
	})
}
