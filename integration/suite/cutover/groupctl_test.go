package cutover

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// Both clusters have the same node ID, so only the cluster ID and the coordinator's partition tell them apart.
const nodeID = 1

// exitLimitExceeded is groupctl's exit code for a lag above --max-lag.
const exitLimitExceeded = 4

func isTheNode(id *int32) bool { return id != nil && *id == nodeID }

// run runs groupctl, and checks that it succeeds and names the site's cluster.
func (s *site) run(t *testing.T, data any, args ...string) {
	t.Helper()
	envelope := s.groupctl.Run(t, 0, data, args...)
	if envelope.ClusterID == nil || *envelope.ClusterID != s.id {
		t.Errorf("%q in %s: got %+v, want the cluster ID %s", args, s.name, envelope, s.id)
	}
}

// checkElections checks the controller, the leaders of a group's topic, and its coordinator.
func (s *site) checkElections(t *testing.T, g *group) {
	t.Helper()
	var controller inspect.Controller
	s.run(t, &controller, "cluster", "controller")
	if !isTheNode(controller.Node) {
		t.Errorf("%s: got the controller %s, want %d", s.name, harness.Show(controller.Node), nodeID)
	}

	var leaders []inspect.Partition
	s.run(t, &leaders, "topic", "leaders", g.policy.topic())
	hasOtherLeader := func(p inspect.Partition) bool { return !isTheNode(p.Leader) }
	if len(leaders) != partitions || slices.ContainsFunc(leaders, hasOtherLeader) {
		t.Errorf("%s: got %+v, want %d partitions with the leader %d", s.name, leaders, partitions, nodeID)
	}

	var coordinators []inspect.Coordinator
	s.run(t, &coordinators, "group", "coordinator", g.name)
	want := inspect.OffsetsPartition(g.name, s.offsetsPartitions)
	if len(coordinators) != 1 {
		t.Fatalf("%s: got the coordinators %+v, want one", s.name, coordinators)
	}
	got := coordinators[0]
	if !isTheNode(got.Coordinator) || got.Partition == nil || *got.Partition != want {
		t.Errorf("%s: got the coordinator %s by partition %s, want %d by partition %d",
			s.name, harness.Show(got.Coordinator), harness.Show(got.Partition), nodeID, want)
	}
}

// awaitDescription polls `group describe` until the group meets a condition.
func (s *site) awaitDescription(t *testing.T, g *group, what string, meets func(inspect.Group) bool) {
	t.Helper()
	harness.Eventually(t, fmt.Sprintf("%s %s in %s", g.name, what, s.name), func() (bool, string) {
		time.Sleep(pollInterval)
		var groups []inspect.Group
		envelope, err := s.groupctl.TryJSON(t, 0, &groups, "group", "describe", g.name)
		if err != nil {
			return false, err.Error()
		}
		return len(groups) == 1 && meets(groups[0]), fmt.Sprintf("%s, and the latest term is of %s", envelope.Data, g.ledger.leader())
	})
}

// awaitRunning waits until groupctl shows all members, with the custom assignment of each topic, and names the
// member that runs Lead.
func (s *site) awaitRunning(t *testing.T, g *group, topics []string) {
	t.Helper()
	s.awaitDescription(t, g, "has its leader and assignment", func(shown inspect.Group) bool {
		isLedByTerm := shown.Leader != nil && *shown.Leader == g.ledger.leader()
		usesAssignor := shown.Assignor != nil && *shown.Assignor == byNumber.Name()
		if !isLedByTerm || !usesAssignor || len(shown.Members) != partitions {
			return false
		}
		for _, m := range shown.Members {
			for _, topic := range topics {
				if !ownsItsNumber(m, topic) {
					return false
				}
			}
		}
		return true
	})
}

func ownsItsNumber(m inspect.Member, topic string) bool {
	return slices.ContainsFunc(m.Assigned, func(assigned inspect.TopicPartitions) bool {
		return assigned.Topic == topic && len(assigned.Partitions) == 1 && strconv.Itoa(int(assigned.Partitions[0])) == m.ClientID
	})
}

// awaitEmpty waits until groupctl shows neither members nor a leader.
func (s *site) awaitEmpty(t *testing.T, g *group) {
	t.Helper()
	s.awaitDescription(t, g, "is empty", func(shown inspect.Group) bool { return len(shown.Members) == 0 && shown.Leader == nil })
}

// checkDrain checks the manual's way to see that retries are drained. A retry must be held, and the traffic must
// have stopped before the order end.
func (s *site) checkDrain(t *testing.T, g *group, end order) {
	t.Helper()
	lagCheck := []string{"group", "describe", g.name, "--max-lag", "0"}
	s.run(t, nil, "group", "wait", g.name)
	s.groupctl.Run(t, exitLimitExceeded, nil, lagCheck...)

	g.ledger.setHold(holdNothing)
	harness.Eventually(t, g.name+" has no lag in "+s.name, func() (bool, string) {
		time.Sleep(pollInterval)
		_, err := s.groupctl.TryJSON(t, 0, nil, lagCheck...)
		return err == nil, fmt.Sprint(err)
	})
	if missing := g.ledger.unhandled(end); len(missing) > 0 {
		t.Errorf("%s has no lag in %s, but has not handled the orders %v", g.name, s.name, missing)
	}
}
