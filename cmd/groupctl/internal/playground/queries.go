package playground

import "slices"

func (s State) broker(id int32) Broker {
	i := slices.IndexFunc(s.Brokers, func(b Broker) bool { return b.ID == id })
	return s.Brokers[i]
}

func (s State) isUp(broker int32) bool { return s.broker(broker).Condition == Up }

func (b Broker) failed() bool { return b.Condition == Killed || b.Condition == CutOff }

// controller returns the ID of the active controller, or nil.
func (s State) controller() *int32 {
	for _, b := range s.Brokers {
		if b.Controller {
			return &b.ID
		}
	}
	return nil
}

func (s State) runningVoters() (n int) {
	for _, b := range s.Brokers {
		if !b.failed() {
			n++
		}
	}
	return n
}

func (s State) majority() int { return s.Voters/2 + 1 }

// other returns the first replica that is not the given broker.
func (r ReplicaSet) other(broker int32) int32 {
	i := slices.IndexFunc(r.Replicas, func(id int32) bool { return id != broker })
	return r.Replicas[i]
}

// members returns the number of members in all groups, including stopped ones.
func (s State) members() (n int) {
	for _, g := range s.Groups {
		n += len(g.Members)
	}
	return n
}

// Settled reports whether every group has finished rebalancing.
func (s State) Settled() bool {
	return !slices.ContainsFunc(s.Groups, func(g Group) bool { return !g.settled() })
}

// settled reports whether the group has a coordinator, has finished rebalancing, and runs Lead.
func (g Group) settled() bool {
	return g.Coordinator != nil && g.rebalanced() && g.leader().Leading
}

// rebalanced reports whether the current generation consists of the running members, and is fully assigned.
func (g Group) rebalanced() bool {
	for _, m := range g.Members {
		running := m.Condition == Up
		if m.joined != running { // it has yet to join, or to be evicted
			return false
		}
	}
	return g.fullyAssigned()
}

// fullyAssigned reports whether each partition has one running owner, and as many members as possible
// own a partition. That is not so between the two rebalances of a cooperative assignor.
func (g Group) fullyAssigned() bool {
	owners := g.owners()
	var owned [partitions]int
	for _, m := range owners {
		for _, p := range m.Partitions {
			owned[p]++
		}
	}
	for _, times := range owned {
		if times != 1 {
			return false
		}
	}
	return len(owners) == min(len(g.running()), partitions)
}

// leader returns the group leader, or the zero Member if none is running.
func (g Group) leader() Member {
	for _, m := range g.running() {
		if m.Leader {
			return m
		}
	}
	return Member{}
}

func (g Group) running() []Member {
	return slices.DeleteFunc(slices.Clone(g.Members), func(m Member) bool { return m.Condition != Up })
}

// owners returns the running members that have a partition.
func (g Group) owners() []Member {
	return slices.DeleteFunc(g.running(), func(m Member) bool { return len(m.Partitions) == 0 })
}

// idle returns the running members without a partition.
func (g Group) idle() []Member {
	return slices.DeleteFunc(g.running(), func(m Member) bool { return len(m.Partitions) > 0 })
}

func namesOf(members []Member) (all []string) {
	for _, m := range members {
		all = append(all, m.Name)
	}
	return all
}
