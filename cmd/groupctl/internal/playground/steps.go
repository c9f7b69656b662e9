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

	about  Subject // the events that the step shows
	lesson string  // true in every state, so it is shown whenever the cue says nothing
	next   func(scene) cue
}

// A scene is all that a step's sentences and actions are derived from.
type scene struct {
	now    State
	began  int64  // the version at the start of the step
	done   Action // the step's last action, which has taken effect; zero if there is none
	before State  // the state before that action
}

// A cue is what a step says, and the action that it offers. With neither an action nor ends, the step
// cannot continue.
type cue struct {
	say    string
	action Action
	over   func(State) bool // reports whether the action has taken effect
	ends   bool
}

var (
	stuck = cue{say: "This step cannot continue, because a broker or member that it needs is not available."}
	full  = cue{say: "The demo has no room for another member or group. Restarting removes those that were added."}
)

func conclude(format string, args ...any) cue {
	return cue{say: fmt.Sprintf(format, args...), ends: true}
}

// Steps returns the tour.
func Steps() []Step {
	return []Step{
		{
			ID: "controller", Name: "Controller", Question: "What if the controller fails?", Shows: "controller", about: AboutController, next: controllerStep,
			lesson: "The active controller manages the cluster's metadata and elects partition leaders. It is the leader of the KRaft quorum.",
		},
		{
			ID: "partition", Name: "Partition leader", Question: "What if a partition leader fails?", Shows: "orders-0", about: AboutPartition, next: partitionStep,
			lesson: "Each partition of orders has two replicas. The leader handles writes, and the follower replicates them.",
		},
		{
			ID: "coordinator", Name: "Coordinator", Question: "What if the group coordinator fails?", Shows: "coordinator", about: AboutCoordinator, next: coordinatorStep,
			lesson: "The coordinator is the broker that tracks a group's members and stores its committed offsets.",
		},
		{
			ID: "group", Name: "Group leader", Question: "What if the group leader fails?", Shows: "members", about: AboutGroup, next: groupStep,
			lesson: "The group leader is the member that runs the assignor and the Lead function.",
		},
		{
			ID: "idle", Name: "Idle member", Question: "What if there are more members than partitions?", Shows: "members", about: AboutGroup, next: idleStep,
			lesson: "A partition has one owner per group, so any extra member is idle.",
		},
		{
			ID: "subscribe", Name: "Second group", Question: "What if two applications need every record?", Shows: "members", about: AboutGroup, next: subscribeStep,
			lesson: "The members of a group share the records. An application that needs every record uses its own group.",
		},
		{
			ID: "unclean", Name: "Unclean election", Question: "What if no in-sync replica is left?", Shows: "orders-0", about: AboutPartition, next: uncleanStep,
			lesson: "By default only an in-sync replica can take over from a leader.",
		},
	}
}

func controllerStep(s scene) cue {
	if s.done.Do != Kill {
		return killHolder(s.now, controller)
	}
	return conclude("A majority of the KRaft voters elected broker %d as the controller, in a higher epoch.", *controller(s.now))
}

func partitionStep(s scene) cue {
	p := s.now.Partitions[0]
	switch {
	case s.done.Do != Kill:
		return killHolder(s.now, partitionLeader)
	case p.election.outsideISR():
		return concludeRecovery(p)
	}
	return conclude("The controller elected broker %d from the ISR, without a vote.", *p.Leader)
}

func coordinatorStep(s scene) cue {
	if s.done.Do != Kill {
		return killHolder(s.now, coordinator)
	}
	g := s.now.Groups[0]
	return conclude("The group id hashes to partition %d of __consumer_offsets, so that partition's new leader, broker %d, became the coordinator.", g.Partition, *g.Coordinator)
}

func groupStep(s scene) cue {
	g := s.now.Groups[0]
	leader := groupLeader(g)
	switch {
	case s.done.Do == Kill:
		return conclude("After the session timeout the coordinator picked %s, which ran the assignor and started Lead with a higher fencing token. "+
			"A database that remembers the highest token can reject a former leader's writes.", leader)
	case leader == "" || g.Coordinator == nil:
		return stuck
	}
	return cue{action: Action{Do: Kill, Member: leader}, over: func(now State) bool {
		return rebalancedSince(s.now)(now) && groupLeader(now.Groups[0]) != ""
	}}
}

func idleStep(s scene) cue {
	g := s.now.Groups[0]
	if s.done.Do == Stop {
		stillIdle := idle(g)
		took := slices.DeleteFunc(idle(s.before.Groups[0]), func(name string) bool { return slices.Contains(stillIdle, name) })
		if len(took) > 0 && len(readers(g)) == partitions {
			return conclude("A partition has one owner per group, so %s had none until %s left.", enumerate(took), s.done.Member)
		}
	}
	running := len(readers(g)) + len(idle(g))
	size := fmt.Sprintf("The group has %s for %d partitions.", count(running, "running member"), partitions)
	switch {
	case g.Coordinator == nil:
		return stuck
	case running <= partitions && s.now.members() == len(names):
		return full
	case running <= partitions:
		return cue{say: size + " Add members until one is idle.", action: Action{Do: AddMember, Group: g.Name}, over: rebalancedSince(s.now)}
	}
	if g.settled() {
		size += fmt.Sprintf(" That leaves %s idle.", enumerate(idle(g)))
	}
	for _, m := range readers(g) {
		if !m.Leader {
			return cue{say: size + " Stop a member that owns a partition.", action: Action{Do: Stop, Member: m.Name}, over: rebalancedSince(s.now)}
		}
	}
	return stuck
}

func subscribeStep(s scene) cue {
	groups := s.now.Groups
	switch {
	case s.done.Do == AddGroup:
		return conclude("%s was assigned every partition and has its own offsets: publish/subscribe across groups, load balancing within a group.", groups[len(groups)-1].Name)
	case len(groups) == maxGroups || s.now.members() == len(names):
		return full
	}
	unused := slices.DeleteFunc([]string{"audit", "search", "shipping"}, func(name string) bool {
		return slices.ContainsFunc(groups, func(g Group) bool { return g.Name == name })
	})
	return cue{action: Action{Do: AddGroup, Group: unused[0]}, over: func(now State) bool {
		return len(now.Groups) > len(groups) && now.Groups[len(now.Groups)-1].settled()
	}}
}

func uncleanStep(s scene) cue {
	p := s.now.Partitions[0]
	switch {
	case p.election.version >= s.began && p.election.outsideISR():
		return concludeRecovery(p)
	case controller(s.now) == nil:
		return stuck
	case p.Leader == nil:
		return recoverOffline(s.now)
	case !s.now.isUp(*p.Leader):
		return stuck
	}
	for _, id := range p.InSync {
		if id != *p.Leader && s.now.isUp(id) {
			return cue{
				say:    "By default only an in-sync replica can take over. Kill the follower of orders-0 so that it falls behind.",
				action: Action{Do: Kill, Broker: id},
				over:   func(now State) bool { return now.Partitions[0].missing[id] > 0 },
			}
		}
	}
	return cue{
		say:    fmt.Sprintf("The leader, broker %d, is the only running in-sync replica. Kill it too.", *p.Leader),
		action: Action{Do: Kill, Broker: *p.Leader},
		over: func(now State) bool {
			after := now.Partitions[0]
			return after.Leader == nil || after.election.version > p.election.version
		},
	}
}

// recoverOffline leads to an unclean election for the first partition, which is offline.
func recoverOffline(s State) cue {
	p := s.Partitions[0]
	other := slices.IndexFunc(p.Replicas, func(id int32) bool { return !slices.Contains(p.awaited, id) })
	id := p.Replicas[other]
	if !s.isUp(id) {
		return cue{
			say:    fmt.Sprintf("orders-0 is offline. Restart broker %d, which is not in the ISR.", id),
			action: Action{Do: Revive, Broker: id},
			over:   func(now State) bool { return now.isUp(id) },
		}
	}
	risk := fmt.Sprintf("electing broker %d would lose %s", id, count(p.missing[id], "record"))
	if p.missing[id] == 0 {
		risk = fmt.Sprintf("the controller cannot know that broker %d has every record", id)
	}
	return cue{
		say:    fmt.Sprintf("orders-0 is still offline, because %s. Start broker %s, its last known leader, or allow an unclean election.", risk, enumerate(p.awaited)),
		action: Action{Do: AllowUnclean, On: true},
		over:   func(now State) bool { return now.Partitions[0].Leader != nil },
	}
}

// concludeRecovery describes the election of a leader that was not in the ISR.
func concludeRecovery(p Partition) cue {
	how := "Broker %d returned and brought orders-0 back online. %s"
	if p.election.Reason == predict.RuleUnclean {
		how = "An unclean election made broker %d the leader of orders-0. %s"
	}
	return conclude(how, *p.election.To, explainLoss(p.election.lost))
}

// killHolder offers to kill the broker that has a role. That takes effect when another broker has the role.
func killHolder(s State, holder func(State) *int32) cue {
	victim := holder(s)
	if victim == nil || !s.isUp(*victim) {
		return stuck
	}
	return cue{action: Action{Do: Kill, Broker: *victim}, over: func(now State) bool {
		successor := holder(now)
		return successor != nil && *successor != *victim
	}}
}

func controller(s State) *int32 {
	for _, b := range s.Brokers {
		if b.Controller {
			return &b.ID
		}
	}
	return nil
}

func partitionLeader(s State) *int32 { return s.Partitions[0].Leader }

func coordinator(s State) *int32 { return s.Groups[0].Coordinator }

// groupLeader returns the name of the leader, or "" if none is running.
func groupLeader(g Group) string {
	for _, m := range g.Members {
		if m.Leader && m.Condition == Up {
			return m.Name
		}
	}
	return ""
}

// idle returns the names of the running members without a partition.
func idle(g Group) (members []string) {
	for _, m := range g.Members {
		if m.Condition == Up && len(m.Partitions) == 0 {
			members = append(members, m.Name)
		}
	}
	return members
}

func readers(g Group) []Member {
	return slices.DeleteFunc(slices.Clone(g.Members), func(m Member) bool { return m.Condition != Up || len(m.Partitions) == 0 })
}

// rebalancedSince returns the condition that the first group has completed a rebalance.
func rebalancedSince(before State) func(State) bool {
	return func(now State) bool {
		return now.Groups[0].Generation > before.Groups[0].Generation && now.Groups[0].settled()
	}
}
