//go:build seeded

package simulate

import (
	"slices"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// sparesLeader is the rule of a run with Prefer. Each change of leader can move a partition and the retry topics.
func sparesLeader(c assign.Candidate) bool { return c.Partition > 0 || !c.Member.Leader }

// preferProtocols offers the rule under the default names, which the plain client shares.
func (w *randomRun) preferProtocols() (protocols []member.Protocol) {
	for _, name := range []string{assign.Balanced{}.Name(), assign.CooperativeSticky().Name()} {
		b := assign.Prefer(name, sparesLeader)
		b.RacksFirst = w.racks
		protocols = append(protocols, member.Protocol{Assignor: b})
	}
	return protocols
}

// checkRule requires that the leader of an idle group keeps to sparesLeader, if another process can take over.
func (w *randomRun) checkRule() {
	mayOverride := w.warm || w.balances // a failing warm-up delays a move, and AutoBalance adds refusals
	if !w.prefers || mayOverride {
		return
	}
	first := logEnd{place: place{runTopics[0], 0}}
	canTakeOver := func(p *runProcess) bool { return !p.leading() && !w.refusesPartition(p, first) }
	for _, p := range w.processes {
		if p.leading() && p.owns(first.topic, first.partition) && slices.ContainsFunc(w.processes, canTakeOver) {
			w.t.Errorf("the leader %s owns %s, want a follower to own it", p.host.Name, first.place)
		}
	}
}
