package predict

import (
	"fmt"
	"slices"
)

// Rolling is the predicted result of a rolling restart. The embedded Outcome is the combined effect
// of all steps, after every node has returned, and its Verdict covers the whole restart. Rounds has
// the effect of each step.
type Rolling struct {
	Outcome
	// Rounds has one entry for each step passed to [Roll], in order.
	Rounds []Round `json:"rounds,omitempty"`
}

// Round is one step of a rolling restart, in which some nodes go down and then return.
type Round struct {
	// Nodes are those that go down in this round.
	Nodes []int32 `json:"nodes"`
	// Outcome compares the cluster while the round's nodes are down with the cluster before the
	// round.
	Outcome
}

// Roll simulates a rolling restart. Each step takes nodes down with [Stop], [Crash], [StopRacks] or
// [CrashRacks]. Those nodes restart and catch up before the next step. Nodes that are already down
// stay down, and are listed in [Outcome.Idle].
//
// Roll panics if a step does not stop or crash nodes, and returns the same errors as [Run].
func Roll(c Cluster, steps ...Step) (Rolling, error) {
	r := Rolling{Rounds: []Round{}}
	var all []Step
	idle := []Idle{}
	now := c
	for i, step := range steps {
		if !step.takesDown() {
			panic("predict: every step of a rolling restart must stop or crash nodes")
		}
		step, err := newSimulation(now).resolve(step)
		if err != nil {
			return Rolling{}, fmt.Errorf("round %d: %w", i+1, err)
		}
		step.racks = nil // already resolved to nodes
		while, err := Run(now, step)
		if err != nil {
			return Rolling{}, err
		}
		step.nodes = slices.DeleteFunc(slices.Clone(step.nodes), func(node int32) bool {
			return slices.ContainsFunc(while.Idle, func(idle Idle) bool { return idle.Node == node })
		})
		all = append(all, step, Return(step.nodes...))
		r.Rounds = append(r.Rounds, Round{Nodes: append([]int32{}, step.nodes...), Outcome: while})
		for _, one := range while.Idle {
			idle = append(idle, Idle{Step: i + 1, Node: one.Node, Down: one.Down})
		}
		back, err := Run(while.After, Return(step.nodes...))
		if err != nil {
			return Rolling{}, err
		}
		now = back.After
	}
	end, err := Run(c, all...)
	if err != nil {
		return Rolling{}, err
	}
	r.Outcome, r.Idle = end, idle
	return r, nil
}
