package playground

import "slices"

// Step is one step of the tour.
type Step struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Question string `json:"question"`
	// Shows is what the step is about: "controller", a partition such as "orders-0", "coordinator"
	// or "members".
	Shows string `json:"shows"`

	about Subject // the events that the step shows
	acts  []act
	end   string // the explanation, in one sentence
}

// An act is one action of a step, and the condition that completes it.
type act struct {
	say string
	// do returns the action, given the state and the step's earlier actions. It returns the zero
	// Action if there is no target.
	do   func(now State, done []Action) Action
	over func(before, now State, done Action) bool
}

// Steps returns the tour.
func Steps() []Step {
	return []Step{
		{
			ID: "controller", Name: "Controller", Question: "What if the controller fails?", Shows: "controller", about: AboutController,
			acts: []act{kill("The active controller manages the cluster's metadata and elects partition leaders. It is the leader of the KRaft quorum.", controller)},
			end:  "A majority of the KRaft voters elected a new controller in a higher epoch.",
		},
		{
			ID: "partition", Name: "Partition leader", Question: "What if a partition leader fails?", Shows: "orders-0", about: AboutPartition,
			acts: []act{kill("Each partition of orders has two replicas. The leader handles writes, and the follower replicates them.", partitionLeader)},
			end:  "The controller elected the first running replica in the ISR, without a vote.",
		},
		{
			ID: "coordinator", Name: "Coordinator", Question: "What if the group coordinator fails?", Shows: "coordinator", about: AboutCoordinator,
			acts: []act{kill("The coordinator is the broker that tracks a group's members and stores its committed offsets.", coordinator)},
			end:  "The group id still hashes to the same partition of __consumer_offsets, so that partition's new leader is the coordinator.",
		},
		{
			ID: "group", Name: "Group leader", Question: "What if the group leader fails?", Shows: "members", about: AboutGroup,
			acts: []act{{"The group leader is the member that runs the assignor and the Lead function.", func(now State, _ []Action) Action { return groupLeader(now) }, settled}},
			end:  "After the session timeout the coordinator picked a new leader, which ran the assignor and started Lead with a higher fencing token.",
		},
		{
			ID: "idle", Name: "Idle member", Question: "What if there are more members than partitions?", Shows: "members", about: AboutGroup,
			acts: []act{
				{"The topic has four partitions. Add members until one is idle.", addMember, settled},
				{"Each member now owns one partition. Add another member.", addMember, settled},
				{"One member is idle. Stop a member that owns a partition.", stopReader, settled},
			},
			end: "A partition has one owner per group, so the extra member was idle until another member left.",
		},
		{
			ID: "subscribe", Name: "Second group", Question: "What if two applications need every record?", Shows: "members", about: AboutGroup,
			acts: []act{{"The members of a group share the records. An application that needs every record uses its own group.", addGroup, func(before, now State, _ Action) bool {
				return len(now.Groups) > len(before.Groups) && now.Groups[len(now.Groups)-1].settled()
			}}},
			end: "Each group owns every partition and has its own offsets: publish/subscribe across groups, load balancing within a group.",
		},
		{
			ID: "unclean", Name: "Unclean election", Question: "What if no in-sync replica is left?", Shows: "orders-0", about: AboutPartition,
			acts: []act{
				{"Only an in-sync replica can become the leader. Kill the follower of orders-0 so that it falls behind.", killFollower, func(_, now State, _ Action) bool { return len(now.Partitions[0].InSync) == 1 }},
				{"The leader is the only in-sync replica. Kill it too.", func(now State, _ []Action) Action { return partitionLeader(now) }, func(_, now State, _ Action) bool { return now.Partitions[0].Leader == nil }},
				{"orders-0 is offline. Restart the out-of-sync replica.", func(_ State, done []Action) Action { return Action{Do: Revive, Broker: done[0].Broker} }, func(_, now State, done Action) bool {
					return slices.ContainsFunc(now.Brokers, func(b Broker) bool { return b.ID == done.Broker && b.Condition == Up })
				}},
				{"The partition stays offline, because electing this replica would lose records. Wait for the former leader, or accept the loss.", func(State, []Action) Action { return Action{Do: AllowUnclean, On: true} }, func(_, now State, _ Action) bool { return now.Partitions[0].Leader != nil }},
			},
			end: "An unclean election brought the partition back online, but the records that only the former leader had are lost.",
		},
	}
}

// kill stops the broker that has a role, and completes when another broker takes the role over.
func kill(say string, holder func(State) Action) act {
	return act{say, func(now State, _ []Action) Action { return holder(now) }, func(_, now State, done Action) bool {
		next := holder(now)
		return next != (Action{}) && next != done
	}}
}

func killBroker(id *int32) Action {
	if id == nil {
		return Action{}
	}
	return Action{Do: Kill, Broker: *id}
}

func controller(s State) Action {
	for _, b := range s.Brokers {
		if b.Controller {
			return killBroker(&b.ID)
		}
	}
	return Action{}
}

func partitionLeader(s State) Action { return killBroker(s.Partitions[0].Leader) }

func coordinator(s State) Action { return killBroker(s.Groups[0].Coordinator) }

func groupLeader(s State) Action {
	for _, m := range s.Groups[0].Members {
		if m.Leader && m.Condition == Up {
			return Action{Do: Kill, Member: m.Name}
		}
	}
	return Action{}
}

func killFollower(s State, _ []Action) Action {
	for _, id := range s.Partitions[0].Replicas {
		if leader := s.Partitions[0].Leader; leader != nil && *leader != id {
			return killBroker(&id)
		}
	}
	return Action{}
}

func addMember(s State, _ []Action) Action { return Action{Do: AddMember, Group: s.Groups[0].Name} }

func stopReader(s State, _ []Action) Action {
	for _, m := range readers(s.Groups[0]) {
		if !m.Leader {
			return Action{Do: Stop, Member: m.Name}
		}
	}
	return Action{}
}

func addGroup(s State, _ []Action) Action {
	name := "audit"
	if slices.ContainsFunc(s.Groups, func(g Group) bool { return g.Name == name }) {
		name = "search"
	}
	return Action{Do: AddGroup, Group: name}
}

func readers(g Group) []Member {
	return slices.DeleteFunc(slices.Clone(g.Members), func(m Member) bool { return m.Condition != Up || len(m.Partitions) == 0 })
}

// settled reports whether the first group has completed a rebalance since the action.
func settled(before, now State, _ Action) bool {
	return now.Groups[0].Generation > before.Groups[0].Generation && now.Groups[0].settled()
}
