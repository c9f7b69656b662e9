package playground

import (
	"fmt"
	"slices"

	"github.com/groupkit/groupkit/inspect/predict"
)

// Step is one step of the tour.
type Step struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Question string `json:"question"`
	// Shows is what the step is about: "controller", a partition such as "orders-0", "coordinator"
	// or "members".
	Shows string `json:"shows"`

	lesson string // true in every state, so it is shown whenever the cue says nothing
	next   func(scene) cue
	facts  func(scene) []string
}

// A scene is all that a step's sentences and actions are derived from. It does not record who caused
// a change, so the user's own actions count like those of the tour.
type scene struct {
	State
	began int64 // the version at the start of the step
}

// during reports whether the state of a version arose during the step.
func (s scene) during(version int64) bool { return version > s.began }

// Steps returns the tour.
func Steps() []Step {
	return []Step{
		{
			ID: "controller", Name: "Controller", Question: "What if the controller fails?", Shows: "controller", next: controllerStep, facts: controllerFacts,
			lesson: "The active controller manages the cluster's metadata and elects partition leaders. The brokers elect it with KRaft, Kafka's version of the Raft protocol.",
		},
		{
			ID: "partition", Name: "Partition leader", Question: "What if a partition leader fails?", Shows: "orders-0", next: partitionStep, facts: partitionFacts,
			lesson: "Each partition of orders has two replicas. The leader handles writes, and the follower replicates them.",
		},
		{
			ID: "coordinator", Name: "Coordinator", Question: "What if the group coordinator fails?", Shows: "coordinator", next: coordinatorStep, facts: coordinatorFacts,
			lesson: "The coordinator is the broker that tracks a group's members and stores its committed offsets.",
		},
		{
			ID: "group", Name: "Group leader", Question: "What if the group leader fails?", Shows: "members", next: groupStep, facts: groupLeaderFacts,
			lesson: "The group leader is the member that runs the assignor and the Lead function.",
		},
		{
			ID: "idle", Name: "Idle member", Question: "What if there are more members than partitions?", Shows: "members", next: idleStep, facts: idleFacts,
			lesson: "A partition has one owner per group, so any extra member is idle.",
		},
		{
			ID: "subscribe", Name: "Second group", Question: "What if two applications need every record?", Shows: "members", next: subscribeStep, facts: subscribeFacts,
			lesson: "The members of a group share the records. An application that needs every record uses its own group.",
		},
		{
			ID: "unclean", Name: "Unclean election", Question: "What if no in-sync replica is left?", Shows: "orders-0", next: uncleanStep, facts: partitionFacts,
			lesson: "By default only an in-sync replica can take over from a leader.",
		},
	}
}

func controllerStep(s scene) cue {
	id := s.controller()
	switch {
	case id == nil:
		return noController
	case s.during(s.controllerElected):
		return conclude("A majority of the KRaft voters elected broker %d as the controller, in a higher epoch.", *id)
	}
	return offerKill(s.State, *id, "")
}

func partitionStep(s scene) cue {
	p := s.Partitions[0]
	switch {
	case !s.failedOver(p.ReplicaSet):
		return offerFailover(s.State, p.ReplicaSet)
	case p.election.outsideISR():
		return concludeRecovery(p)
	}
	return conclude("The controller elected broker %d from the in-sync replicas (ISR), without a vote.", *p.Leader)
}

func coordinatorStep(s scene) cue {
	g := s.Groups[0]
	if !s.failedOver(g.offsets) {
		return offerFailover(s.State, g.offsets)
	}
	return conclude("The group id hashes to partition %d of __consumer_offsets, so that partition's new leader, broker %d, became the coordinator.", g.Partition, *g.Coordinator)
}

// failedOver reports whether a partition's current leader was elected during the step, after a failure.
func (s scene) failedOver(r ReplicaSet) bool {
	elected := r.Leader != nil && s.during(r.election.version)
	return elected && r.election.Reason != predict.RulePreferred
}

func groupStep(s scene) cue {
	g := s.Groups[0]
	if !g.settled() {
		return awaitGroup(g)
	}
	leader := g.leader()
	if s.during(g.failedOver) {
		return conclude("After the session timeout the coordinator picked %s, which ran the assignor and started Lead with a higher fencing token. "+
			"A database in which each leader claims its job can reject a former leader's writes.", leader.Name)
	}
	if len(g.running()) > 1 {
		return offer(Action{Do: Kill, Member: leader.Name}, "")
	}
	say := fmt.Sprintf("%s is the only running member, so no other member could take over.", leader.Name)
	for _, m := range g.Members {
		if m.Condition != Up {
			return offer(Action{Do: Revive, Member: m.Name}, say)
		}
	}
	return cue{kind: cueStuck, say: say}
}

func idleStep(s scene) cue {
	g := s.Groups[0]
	if !g.settled() {
		return awaitGroup(g)
	}
	for _, m := range g.owners() {
		if s.during(m.promoted) {
			return conclude("A partition has one owner per group, so %s was idle until another member left. Now %[1]s owns %[2]s.", m.Name, partitionList(m.Partitions))
		}
	}
	size := fmt.Sprintf("The group has %s for %d partitions.", count(len(g.running()), "running member"), partitions)
	idle := g.idle()
	switch {
	case len(idle) == 0 && s.members() == len(names):
		return noRoom(len(names), "member")
	case len(idle) == 0:
		return offer(Action{Do: AddMember, Group: g.Name}, size+" Add members until one is idle.")
	}
	followers := slices.DeleteFunc(g.owners(), func(m Member) bool { return m.Leader })
	say := fmt.Sprintf("%s That leaves %s idle. Stop a member that owns a partition.", size, enumerate(namesOf(idle)))
	return offer(Action{Do: Stop, Member: followers[0].Name}, say)
}

func subscribeStep(s scene) cue {
	newest := s.Groups[len(s.Groups)-1]
	added := len(s.Groups) > 1 && s.during(newest.created)
	switch {
	case added && !newest.settled():
		return awaitGroup(newest)
	case added:
		return conclude("%s was assigned every partition and has its own offsets: publish/subscribe across groups, load balancing within a group.", newest.Name)
	case len(s.Groups) == maxGroups:
		return noRoom(maxGroups, "group")
	case s.members() == len(names):
		return noRoom(len(names), "member")
	}
	unused := slices.DeleteFunc([]string{"audit", "search", "shipping"}, func(name string) bool {
		return slices.ContainsFunc(s.Groups, func(g Group) bool { return g.Name == name })
	})
	return offer(Action{Do: AddGroup, Group: unused[0]}, "")
}

func uncleanStep(s scene) cue {
	p := s.Partitions[0]
	switch {
	case s.failedOver(p.ReplicaSet) && p.election.outsideISR():
		return concludeRecovery(p)
	case s.controller() == nil:
		return noController
	case p.Leader == nil:
		return offerUncleanElection(s.State, p)
	}
	follower := p.other(*p.Leader)
	switch {
	case slices.Contains(p.InSync, follower):
		return offerKill(s.State, follower, "By default only an in-sync replica can take over. Kill the follower of orders-0 so that it falls behind.")
	case p.missing[follower] == 0: // until the next record
		return cue{kind: cueWaits}
	}
	return offerKill(s.State, *p.Leader, fmt.Sprintf("The leader, broker %d, is the only running in-sync replica. Kill it too.", *p.Leader))
}

// offerUncleanElection leads to an unclean election for a partition that is offline.
func offerUncleanElection(s State, p Partition) cue {
	id := p.other(p.awaited)
	if !s.isUp(id) {
		return offer(Action{Do: Revive, Broker: id}, fmt.Sprintf("%s is offline. Restart broker %d, which is not in the ISR.", p.name, id))
	}
	risk := fmt.Sprintf("electing broker %d would lose %s", id, count(p.missing[id], "record"))
	if p.missing[id] == 0 {
		risk = fmt.Sprintf("the controller cannot know that broker %d has every record", id)
	}
	say := fmt.Sprintf("%s is still offline, because %s. Start broker %d, its last known leader, or allow an unclean election.", p.name, risk, p.awaited)
	return offer(Action{Do: AllowUnclean, On: true}, say)
}

// concludeRecovery describes the election of a leader that was not in the ISR.
func concludeRecovery(p Partition) cue {
	how := "Broker %d returned and brought %s back online. %s"
	if p.election.Reason == predict.RuleUnclean {
		how = "An unclean election made broker %d the leader of %s. %s"
	}
	return conclude(how, *p.Leader, p.name, explainLoss(p.election.lost))
}
