package predict

import "slices"

// maxPermuted is the largest number of brokers for which every order is tried.
// Beyond it, only the rotations of the given order and of its reverse are.
const maxPermuted = 4

// inAnyOrder applies handle to each partition for brokers that change
// simultaneously, in every order in which the controller might process them.
// The brokers handled so far, including the current one, count as alive if
// joining is true, and as down otherwise.
func (s *simulation) inAnyOrder(nodes []int32, handle func(*simulated, electionContext, state, int32) state, joining bool) {
	if len(nodes) == 0 {
		return
	}
	var concerned []int32
	for i := range s.partitions {
		p := &s.partitions[i]
		concerned = concerned[:0]
		for _, node := range nodes {
			if p.concerns(node) {
				concerned = append(concerned, node)
			}
		}
		if len(concerned) == 0 {
			continue
		}
		// after returns the context once the brokers are handled.
		after := func(handled []int32) electionContext {
			return s.electionContext(p, func(id int32) bool {
				if slices.Contains(handled, id) {
					return joining
				}
				return s.isActive(id)
			})
		}
		var returned []int32
		if joining {
			returned = concerned
		}
		var states []state
		for _, order := range orders(concerned) {
			for _, before := range p.states {
				one := before
				for k, node := range order {
					one = handle(p, after(order[:k+1]), one, node)
				}
				if one.leader == before.leader && one.leader != NoLeader {
					one.rule = before.rule // any leader in between was transient
				}
				one = p.catchUp(after(order), before, one, returned)
				if len(states) < maxStates && !slices.ContainsFunc(states, one.same) {
					states = append(states, one)
				}
			}
		}
		p.states = states
	}
}

// concerns reports whether a broker affects the partition: as a replica, or as
// a former replica that is still in the ELR after a reassignment
// (BrokersToIsrs).
func (p *simulated) concerns(node int32) bool {
	return slices.Contains(p.fixed.Replicas, node) ||
		slices.ContainsFunc(p.states, func(one state) bool { return slices.Contains(one.elr, node) })
}

// orders returns the orders to try, starting with the given one.
func orders(nodes []int32) [][]int32 {
	if len(nodes) > maxPermuted {
		reversed := slices.Clone(nodes)
		slices.Reverse(reversed)
		var all [][]int32
		for _, order := range [][]int32{nodes, reversed} {
			for i := range order {
				all = append(all, append(slices.Clone(order[i:]), order[:i]...))
			}
		}
		return all
	}
	if len(nodes) <= 1 {
		return [][]int32{slices.Clone(nodes)}
	}
	var all [][]int32
	for i, first := range nodes {
		rest := append(slices.Clone(nodes[:i]), nodes[i+1:]...)
		for _, order := range orders(rest) {
			all = append(all, append([]int32{first}, order...))
		}
	}
	return all
}
