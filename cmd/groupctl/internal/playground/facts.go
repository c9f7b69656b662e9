package playground

import (
	"fmt"

	"github.com/groupkit/groupkit/inspect/predict"
)

// The functions in this file describe a step's subject in the present tense.

func controllerFacts(s scene) []string {
	quorum := fmt.Sprintf("A majority is %d of the %d voters, and the quorum has %d.", s.majority(), s.Voters, s.runningVoters())
	id := s.controller()
	if id == nil {
		return []string{"There is no controller.", quorum}
	}
	return []string{fmt.Sprintf("Broker %d is the controller in epoch %d.", *id, s.controllerEpoch), quorum}
}

func partitionFacts(s scene) []string {
	p := s.Partitions[0]
	switch {
	case p.Leader == nil && s.controller() == nil:
		return []string{p.name + " has no leader, and there is no controller to elect one."}
	case p.Leader == nil:
		return []string{p.name + " has no leader, because no in-sync replica is running."}
	}
	leader := fmt.Sprintf("Broker %d is the leader of %s.", *p.Leader, p.name)
	id := p.other(*p.Leader)
	if condition := s.broker(id).Condition; condition != Up {
		return []string{leader, fmt.Sprintf("Its follower, broker %d, is %s.", id, condition)}
	}
	return []string{leader, fmt.Sprintf("Its follower, broker %d, is in sync.", id)}
}

func coordinatorFacts(s scene) []string {
	g := s.Groups[0]
	if g.Coordinator == nil {
		return []string{fmt.Sprintf("%s has no coordinator, because partition %d of %s has no leader.", g.Name, g.Partition, predict.OffsetsTopic)}
	}
	return []string{fmt.Sprintf("Broker %d is the coordinator of %s, because it leads partition %d of %s.", *g.Coordinator, g.Name, g.Partition, predict.OffsetsTopic)}
}

func groupLeaderFacts(s scene) []string {
	g := s.Groups[0]
	if !g.settled() {
		return unsettledFacts(g)
	}
	leader := g.leader()
	return []string{fmt.Sprintf("%s is the leader of %s, and runs Lead with fencing token %d.", leader.Name, g.Name, leader.token)}
}

func idleFacts(s scene) []string { return ownerFacts(s.Groups[0]) }

func subscribeFacts(s scene) (facts []string) {
	for _, g := range s.Groups {
		facts = append(facts, ownerFacts(g)...)
	}
	return facts
}

func ownerFacts(g Group) []string {
	if !g.settled() {
		return unsettledFacts(g)
	}
	return []string{fmt.Sprintf("In %s, the %d partitions belong to %s.", g.Name, partitions, enumerate(namesOf(g.owners())))}
}

// unsettledFacts says what a group is waiting for.
func unsettledFacts(g Group) []string {
	if g.Coordinator == nil {
		return []string{g.Name + " cannot rebalance without a coordinator."}
	}
	for _, m := range g.Members {
		failed := m.Condition == Killed || m.Condition == CutOff
		if failed && m.joined {
			return []string{fmt.Sprintf("%s is %s, but stays in %s until its session times out.", m.Name, m.Condition, g.Name)}
		}
	}
	switch {
	case len(g.running()) == 0:
		return []string{fmt.Sprintf("No member of %s is running.", g.Name)}
	case g.rebalanced():
		return []string{fmt.Sprintf("No member of %s runs Lead yet.", g.Name)}
	}
	return []string{g.Name + " is rebalancing."}
}

// undetectedFacts names the brokers that have failed, but still have their roles.
func undetectedFacts(s State) (facts []string) {
	for _, b := range s.Brokers {
		if b.undetected {
			facts = append(facts, fmt.Sprintf("Broker %d is %s, but its session has not timed out yet.", b.ID, b.Condition))
		}
	}
	return facts
}
