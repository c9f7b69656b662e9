package mincostflow

import (
	"maps"
	"math"
	"slices"
)

// A Network is a directed graph with a capacity, a cost and a flow on each arc. It is not safe for
// concurrent use.
type Network struct {
	nodes int

	// The residual graph: arc i is stored at index 2i, and its reverse at 2i+1.
	to       []int32 // head node
	residual []int32 // remaining capacity
	cost     []int64
	length   []int8 // for the level graph

	first     []int32 // node → index in order of its first arc
	order     []int32 // residual arcs, sorted by tail node
	potential []int64
	distance  []int64
	level     []int32
	next      []int32 // node → index in order of the arc to try next
	queue     []int32
}

// New returns an empty network with nodes numbered 0 to nodes-1. arcs is an allocation hint.
func New(nodes, arcs int) *Network {
	return &Network{
		nodes:    nodes,
		to:       make([]int32, 0, 2*arcs),
		residual: make([]int32, 0, 2*arcs),
		cost:     make([]int64, 0, 2*arcs),
		length:   make([]int8, 0, 2*arcs),
	}
}

// AddNode adds a node and returns its number. It must not be called after Solve.
func (n *Network) AddNode() int32 {
	n.nodes++
	return int32(n.nodes - 1)
}

// AddArc adds an arc and returns its number. Arcs are numbered consecutively from 0. capacity and
// cost must not be negative. AddArc must not be called after Solve.
func (n *Network) AddArc(from, to, capacity int32, cost int64) int32 {
	arc := n.NumArcs()
	n.to = append(n.to, to, from)
	n.residual = append(n.residual, capacity, 0)
	n.cost = append(n.cost, cost, -cost)
	n.length = append(n.length, 1, 1)
	return arc
}

// Lengthen makes an arc stand for a path of two arcs. Solve prefers short paths among equally cheap
// ones, so it finds the same flow as with a node in between, in less time and memory.
func (n *Network) Lengthen(arc int32) {
	n.length[2*arc] = 2
	n.length[2*arc+1] = 2
}

// NumArcs returns the number of arcs, which is also the number of the next arc to be added.
func (n *Network) NumArcs() int32 { return int32(len(n.to) / 2) }

// Flow returns the flow through an arc.
func (n *Network) Flow(arc int32) int32 { return n.residual[2*arc+1] }

// Widen adds capacity to an arc, which must have cost 0 and end at the sink.
func (n *Network) Widen(arc, more int32) { n.residual[2*arc] += more }

// from returns the tail of a residual arc.
func (n *Network) from(arc int32) int32 { return n.to[arc^1] }

// prepare builds the adjacency lists, and allocates the buffers of Solve.
func (n *Network) prepare() {
	n.first = make([]int32, n.nodes+1)
	for arc := range n.to {
		n.first[n.from(int32(arc))+1]++
	}
	for i := range n.nodes {
		n.first[i+1] += n.first[i]
	}
	n.order = make([]int32, len(n.to))
	place := slices.Clone(n.first[:n.nodes])
	for arc := range n.to {
		from := n.from(int32(arc))
		n.order[place[from]] = int32(arc)
		place[from]++
	}
	n.potential = make([]int64, n.nodes)
	n.distance = make([]int64, n.nodes)
	n.level = make([]int32, n.nodes)
	n.next = make([]int32, n.nodes)
}

// unreached is larger than any distance.
const unreached = math.MaxInt64

// noLevel is larger than any level.
const noLevel = math.MaxInt32

// Solve augments the flow from source to sink to a maximum at minimum cost, and returns the amount
// that it added. Repeated calls must use the same source and sink.
func (n *Network) Solve(source, sink int32) (sent int32) {
	if n.first == nil {
		n.prepare()
	} else {
		// Lower the potential of the sink, so that widened arcs have no negative reduced cost.
		for arc, to := range n.to {
			if to == sink && n.residual[arc] > 0 {
				n.potential[sink] = min(n.potential[sink], n.cost[arc]+n.potential[n.from(int32(arc))])
			}
		}
	}
	for n.updatePotentials(source, sink) {
		for n.buildLevels(source, sink) {
			for {
				pushed := n.push(source, sink, math.MaxInt32)
				if pushed == 0 {
					break
				}
				sent += pushed
			}
		}
	}
	return sent
}

// updatePotentials runs Dijkstra's algorithm with a bucket queue, and shifts the potentials so that
// arcs on shortest paths have a reduced cost of 0. It returns false if the sink is unreachable.
func (n *Network) updatePotentials(source, sink int32) bool {
	for i := range n.distance {
		n.distance[i] = unreached
	}
	n.distance[source] = 0
	buckets := map[int64][]int32{0: {source}} // nodes by distance
	for len(buckets) > 0 {
		d := slices.Min(slices.Collect(maps.Keys(buckets)))
		if d >= n.distance[sink] {
			break
		}
		nearest := buckets[d]
		delete(buckets, d)
		for _, node := range nearest {
			if n.distance[node] != d {
				continue
			}
			for _, arc := range n.order[n.first[node]:n.first[node+1]] {
				if n.residual[arc] == 0 {
					continue
				}
				to := n.to[arc]
				reached := d + n.cost[arc] + n.potential[node] - n.potential[to]
				if reached < n.distance[to] {
					n.distance[to] = reached
					buckets[reached] = append(buckets[reached], to)
				}
			}
		}
	}
	if n.distance[sink] == unreached {
		return false
	}
	for i := range n.potential {
		n.potential[i] += min(n.distance[i], n.distance[sink])
	}
	return true
}

// admissible reports whether a residual arc has capacity and a reduced cost of 0.
func (n *Network) admissible(arc int32) bool {
	return n.residual[arc] > 0 && n.cost[arc]+n.potential[n.from(arc)] == n.potential[n.to[arc]]
}

// buildLevels labels nodes with the length of the shortest path of admissible arcs from the source.
// It returns false if the sink is unreachable.
func (n *Network) buildLevels(source, sink int32) bool {
	for i := range n.level {
		n.level[i] = noLevel
	}
	n.level[source] = 0
	n.queue = append(n.queue[:0], source)
	for i := 0; i < len(n.queue); i++ {
		node := n.queue[i]
		if n.level[node] >= n.level[sink] { // it is on no shortest path to the sink
			continue
		}
		for _, arc := range n.order[n.first[node]:n.first[node+1]] {
			to, level := n.to[arc], n.level[node]+int32(n.length[arc])
			if level < n.level[to] && n.admissible(arc) {
				n.level[to] = level
				n.queue = append(n.queue, to)
			}
		}
	}
	if n.level[sink] == noLevel {
		return false
	}
	copy(n.next, n.first[:n.nodes])
	return true
}

// push sends at most limit along one path of the level graph, and returns the amount sent.
func (n *Network) push(node, sink, limit int32) int32 {
	if node == sink {
		return limit
	}
	for ; n.next[node] < n.first[node+1]; n.next[node]++ {
		arc := n.order[n.next[node]]
		to := n.to[arc]
		if n.level[to] != n.level[node]+int32(n.length[arc]) || !n.admissible(arc) {
			continue
		}
		if pushed := n.push(to, sink, min(limit, n.residual[arc])); pushed > 0 {
			n.residual[arc] -= pushed
			n.residual[arc^1] += pushed
			return pushed
		}
	}
	return 0
}

// ReachableFrom marks the nodes that are reachable from node in the residual graph. For the source,
// they form one side of a minimum cut. It must be called after Solve.
func (n *Network) ReachableFrom(node int32) []bool {
	return n.flood(node, func(arc int32) (residual int32) { return n.residual[arc] })
}

// Reaching marks the nodes from which node is reachable in the residual graph. For the sink, they
// form one side of a minimum cut. It must be called after Solve.
func (n *Network) Reaching(node int32) []bool {
	return n.flood(node, func(arc int32) (residual int32) { return n.residual[arc^1] })
}

func (n *Network) flood(node int32, residual func(arc int32) int32) []bool {
	seen := make([]bool, n.nodes)
	seen[node] = true
	n.queue = append(n.queue[:0], node)
	for i := 0; i < len(n.queue); i++ {
		at := n.queue[i]
		for _, arc := range n.order[n.first[at]:n.first[at+1]] {
			if to := n.to[arc]; !seen[to] && residual(arc) > 0 {
				seen[to] = true
				n.queue = append(n.queue, to)
			}
		}
	}
	return seen
}
