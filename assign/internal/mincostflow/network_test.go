package mincostflow_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign/internal/mincostflow"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

const source, sink, nodes = 0, 1, 5

type arc struct{ from, to, minFlow, capacity, cost int32 }

// randomNetwork includes cycles, parallel arcs and arcs without capacity.
func randomNetwork(r *rand.Rand) (*mincostflow.Network, []arc) {
	n := mincostflow.New(nodes, 0)
	var arcs []arc
	for len(arcs) < 8 {
		a := arc{from: r.Int32N(nodes), to: 1 + r.Int32N(nodes-1), capacity: r.Int32N(3), cost: r.Int32N(4)}
		if a.from == sink || a.from == a.to {
			continue
		}
		if a.to == sink && r.IntN(3) > 0 {
			a.cost = 0 // can be widened
		}
		n.AddArc(a.from, a.to, a.capacity, int64(a.cost)<<40) // the scale must not matter
		arcs = append(arcs, a)
	}
	return n, arcs
}

// evaluate returns the value and cost of a flow, and whether it is feasible.
func evaluate(arcs []arc, flows []int32) (value, cost int32, feasible bool) {
	var net [nodes]int32
	for i, a := range arcs {
		if flows[i] < a.minFlow || flows[i] > a.capacity {
			return 0, 0, false
		}
		net[a.from] -= flows[i]
		net[a.to] += flows[i]
		cost += flows[i] * a.cost
	}
	return net[sink], cost, !slices.ContainsFunc(net[sink+1:], func(n int32) bool { return n != 0 })
}

func bruteForce(arcs []arc) (maxValue, minCost int32) {
	flows := make([]int32, len(arcs))
	maxValue = -1
	var try func(i int)
	try = func(i int) {
		if i < len(arcs) {
			for flows[i] = arcs[i].minFlow; flows[i] <= arcs[i].capacity; flows[i]++ {
				try(i + 1)
			}
		} else if value, cost, ok := evaluate(arcs, flows); ok && (value > maxValue || value == maxValue && cost < minCost) {
			maxValue, minCost = value, cost
		}
	}
	try(0)
	return maxValue, minCost
}

func TestSolveMatchesBruteForce(t *testing.T) {
	grew := 0
	for r := range randomtest.Cases(t, 2000) {
		n, arcs := randomNetwork(r)
		total := int32(0)
		for widenings := range 3 {
			sent := n.Solve(source, sink)
			if total += sent; sent > 0 && widenings > 0 {
				grew++
			}
			flows := make([]int32, n.NumArcs())
			for i := range flows {
				flows[i] = n.Flow(int32(i))
			}
			value, cost, feasible := evaluate(arcs, flows)
			if wantValue, wantCost := bruteForce(arcs); !feasible || total != wantValue || value != wantValue || cost != wantCost {
				t.Fatalf("after %d widenings: got flows %v (feasible %v, value %d, reported %d, cost %d), want value %d and cost %d: %+v",
					widenings, flows, feasible, value, total, cost, wantValue, wantCost, arcs)
			}
			for i := range arcs {
				if a := &arcs[i]; a.to == sink {
					a.minFlow = flows[i]
					if a.cost == 0 && r.IntN(2) == 0 {
						a.capacity++
						n.Widen(int32(i), 1)
					}
				}
			}
		}
	}
	randomtest.Showed(t, "more flow after Widen", grew, 100)
}

func TestALengthenedArcCarriesTheFlowOfTwoArcs(t *testing.T) {
	const nodes = 8
	for r := range randomtest.Cases(t, 2000) {
		direct, split := mincostflow.New(nodes, 0), mincostflow.New(nodes, 0)
		var inSplit []int32 // by arc of direct
		for range 30 {
			from, to, capacity, cost := r.Int32N(nodes), 1+r.Int32N(nodes-1), 1+r.Int32N(3), r.Int64N(2)
			if from == sink || from == to {
				continue
			}
			arc := direct.AddArc(from, to, capacity, cost)
			if r.IntN(2) == 0 {
				direct.Lengthen(arc)
				between := split.AddNode()
				split.AddArc(from, between, capacity, 0)
				from = between
			}
			inSplit = append(inSplit, split.AddArc(from, to, capacity, cost))
		}
		direct.Solve(source, sink)
		split.Solve(source, sink)
		for arc := range direct.NumArcs() {
			if got, want := direct.Flow(arc), split.Flow(inSplit[arc]); got != want {
				t.Fatalf("got the flow %d on arc %d, want %d", got, arc, want)
			}
		}
	}
}

func TestReachabilityGivesMinimumCuts(t *testing.T) {
	for r := range randomtest.Cases(t, 2000) {
		n, arcs := randomNetwork(r)
		value := n.Solve(source, sink)
		sourceSide, sinkSide := n.ReachableFrom(source), n.Reaching(sink)
		var leaving, entering int32
		for _, a := range arcs {
			if sourceSide[a.from] && !sourceSide[a.to] {
				leaving += a.capacity
			}
			if !sinkSide[a.from] && sinkSide[a.to] {
				entering += a.capacity
			}
		}
		if sourceSide[sink] || sinkSide[source] || leaving != value || entering != value {
			t.Fatalf("got cuts %v and %v of capacity %d and %d, want source-sink cuts of capacity %d: %+v",
				sourceSide, sinkSide, leaving, entering, value, arcs)
		}
	}
}
