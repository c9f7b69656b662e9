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
		{Name: "inspecting a topic does not create it", Run: topicIsNotCreated},
		{Name: "the manual shows the real output", Run: electionsAreDocumented},
		{Name: "a killed coordinator is replaced and members continue", Run: coordinatorIsReplaced},
		{Name: "terms outlive their coordinator", Run: termsOutliveTheirCoordinator},
		{Name: "members and their coordinator fail together", Run: soak.CrashWithCoordinator},
		{Name: "a preferred election restores leaders", Run: preferredLeadersAreRestored},
		{Name: "a preferred election is watched", Run: preferredElectionIsWatched},
		{Name: "the transactions topic is created on request only", Run: transactionsTopicIsCreatedOnRequest},
		{Name: "output is exactly once", Run: outputIsExactlyOnce},
		{Name: "the offsets topic is created on request only", Run: offsetsTopicIsCreatedOnRequest},
		{Name: "a removed voter becomes an observer", Run: controllerObserves},
		{Name: "a voter whose broker is fenced still votes", Run: fencedBrokerVotes},
	})
}
