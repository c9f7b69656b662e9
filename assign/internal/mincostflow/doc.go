// Package mincostflow computes minimum-cost maximum flows in networks with few distinct integer costs.
//
// Create a [Network], add all arcs, call [Network.Solve], and read the result with [Network.Flow].
// The result is deterministic: the order in which arcs were added breaks ties.
//
// To fill lower quotas before higher ones, call [Network.Widen] on arcs into the sink and solve
// again. The flow on an arc into the sink never decreases, and the result is the cheapest maximum
// flow with that property.
//
// Capacities and costs must not be negative, no arc may leave the sink, and the total flow must fit
// in an int32. These conditions are not checked.
//
// The algorithm is primal-dual: each phase finds the shortest paths by reduced cost, and saturates
// them with blocking flows. There is one phase per distinct path cost, however large the costs are.
package mincostflow
