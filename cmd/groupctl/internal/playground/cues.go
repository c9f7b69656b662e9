package playground

import (
	"fmt"
	"slices"
)

// A cue is what a step says in the current state, and what its button does.
type cue struct {
	kind   cueKind
	say    string // "" for the step's lesson
	action Action // only for cueActs
}

type cueKind int

const (
	cueWaits cueKind = iota // the cluster is still changing, so the button does nothing
	cueActs                 // the button applies an action
	cueStuck                // the step cannot continue, so the button restarts everything
	cueEnds                 // the button starts the next step
)

var (
	noController = cue{kind: cueStuck, say: "This step cannot continue, because no election is possible without a majority of the voters."}
	overdue      = cue{kind: cueStuck, say: "The last action has not had its expected effect."}
)

func noRoom(limit int, noun string) cue {
	say := fmt.Sprintf("The demo has no room for more: it runs at most %s. Restarting removes those that were added.", count(limit, noun))
	return cue{kind: cueStuck, say: say}
}

func offer(action Action, say string) cue {
	return cue{kind: cueActs, say: say, action: action}
}

func conclude(format string, args ...any) cue {
	return cue{kind: cueEnds, say: fmt.Sprintf(format, args...)}
}

// offerKill offers to kill a broker. If the quorum would not survive that, it offers to restart another
// broker first.
func offerKill(s State, victim int32, say string) cue {
	running := s.runningVoters()
	if running > s.majority() {
		return offer(Action{Do: Kill, Broker: victim}, say)
	}
	say = fmt.Sprintf("Only %d of %d voters are running, so another failure would leave no majority to elect a successor.", running, s.Voters)
	// The last broker is chosen, because a step may need the replicas of orders-0 to stay down.
	for _, b := range slices.Backward(s.Brokers) {
		if b.failed() {
			return offer(Action{Do: Revive, Broker: b.ID}, say)
		}
	}
	return cue{kind: cueStuck, say: say}
}

// offerFailover offers to kill a partition's leader, after restarting the replicas that a failover needs.
func offerFailover(s State, r ReplicaSet) cue {
	switch {
	case s.controller() == nil:
		return noController
	case r.Leader == nil:
		return offer(Action{Do: Revive, Broker: r.awaited}, fmt.Sprintf("%s is offline. Restart broker %d, its last known leader.", r.name, r.awaited))
	case len(r.InSync) == 1:
		say := fmt.Sprintf("Broker %d is the only in-sync replica of %s, so no other broker could take over.", *r.Leader, r.name)
		return offer(Action{Do: Revive, Broker: r.other(*r.Leader)}, say)
	}
	return offerKill(s, *r.Leader, "")
}

// awaitGroup waits for a group's rebalance, unless it cannot complete.
func awaitGroup(g Group) cue {
	switch {
	case g.Coordinator == nil:
		return cue{kind: cueStuck, say: fmt.Sprintf("This step cannot continue, because %s has no coordinator.", g.Name)}
	case len(g.running()) == 0:
		return cue{kind: cueStuck, say: fmt.Sprintf("This step cannot continue, because %s has no running member.", g.Name)}
	}
	return cue{kind: cueWaits}
}
