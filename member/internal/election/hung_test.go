package election

import (
	"testing"

	"github.com/groupkit/groupkit/member/internal/ballot"
	"github.com/groupkit/groupkit/member/internal/events"
)

// hang is how long a hung Lead outlasts its term.
const hang = 10 * session

// evictHungLeader returns a process that has rejoined after an eviction while its Lead still runs, and its successor.
func evictHungLeader(g *group, priority int32) (hung, successor *candidate) {
	g.mayOverlap = true
	hung = g.stand("a", slowLead(hang), func(cfg *Config) { cfg.Candidate.Priority = priority })
	successor = g.stand("b")
	hung.link.LoseRequests(true)
	pass(2 * session)
	hung.link.LoseRequests(false)
	pass(rebalance + session) // until its lost JoinGroup has timed out
	return hung, successor
}

func TestHungCandidateStandsOnlyAfterLeadHasReturned(t *testing.T) {
	runInGroup(t, "with a higher priority", func(t *testing.T, g *group) {
		hung, successor := evictHungLeader(g, 1)
		wantLeader(t, successor, hung)
		successor.wantResigned(t)

		pass(hang)
		wantLeader(t, hung, successor)
		within(t, "it took over", hung.last(events.LeadReturned).Time, hung.began(), 0, 3*heartbeat)
	})
	runInGroup(t, "in a tie", func(t *testing.T, g *group) {
		hung, successor := evictHungLeader(g, 0)
		third := g.stand("c")
		if err := successor.Resign(t.Context()); err != nil {
			t.Fatal(err)
		}
		pass(2 * heartbeat)
		wantLeader(t, third, hung, successor)

		pass(hang)
		third.wantResigned(t)
	})
	runInGroup(t, "as the only candidate", func(t *testing.T, g *group) {
		hung, successor := evictHungLeader(g, 0)
		if err := successor.Resign(t.Context()); err != nil {
			t.Fatal(err)
		}
		pass(2 * heartbeat)
		if got, _ := successor.Leader(); got.Member != "" {
			t.Errorf("got the leader %s, want none", got.Member)
		}

		pass(hang)
		wantLeader(t, hung, successor)
	})
	runInGroup(t, "unless it has withdrawn", func(t *testing.T, g *group) {
		hung, successor := evictHungLeader(g, 1)
		hung.Update(func(me *ballot.Candidate) { me.Standing = false })
		pass(hang)
		wantLeader(t, successor, hung)
		successor.wantResigned(t)
	})
}
