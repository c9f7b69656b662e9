package group

import (
	"math"
	"slices"
	"strconv"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
)

// reportsLoad reports whether any of the groups has a measured load. Otherwise even a wide table has no
// columns for it.
func reportsLoad(groups []inspect.Group) bool {
	return slices.ContainsFunc(groups, func(g inspect.Group) bool {
		return g.Lag != nil && slices.ContainsFunc(g.Lag.Partitions, func(p inspect.PartitionLag) bool { return p.Load != nil })
	})
}

func memberLoadCells(l *inspect.MemberLoad) (demand, capacity, utilization string) {
	isUnmeasured := l != nil && l.Demand == 0 && l.Unmeasured > 0 && l.Capacity == nil
	if l == nil || isUnmeasured {
		return output.Unknown, output.Unknown, output.Unknown
	}
	about, atLeast := "", ""
	if l.Inherited > 0 {
		about = "~"
	}
	if l.Unmeasured > 0 {
		atLeast = "+"
	}
	demand = about + decimal(l.Demand, 2) + atLeast
	if l.Capacity == nil {
		return demand, output.Unknown, output.Unknown
	}
	utilization = about + decimal(100**l.Utilization, 0) + "%" + atLeast
	return demand, decimal(*l.Capacity, 0), utilization
}

// partitionLoadCells returns RATE, COST, DEMAND and REPORTED.
func partitionLoadCells(l *inspect.PartitionLoad) []string {
	if l == nil {
		return []string{output.Unknown, output.Unknown, output.Unknown, output.Unknown}
	}
	cost := significant(l.Cost) + "s"
	if l.Cost < 1 {
		cost = significant(1000*l.Cost) + "ms"
	}
	reported := output.Duration(&l.Age)
	if l.Stale {
		reported += ",stale"
	}
	if l.Inherited {
		reported += ",inherited"
	}
	return []string{significant(l.Rate) + "/s", cost, decimal(l.Demand, 2), reported}
}

// decimal formats x with the given number of decimal places, or with an exponent if it is absurdly large.
func decimal(x float64, places int) string {
	if x >= 1e9 {
		return strconv.FormatFloat(x, 'e', 1, 64)
	}
	return strconv.FormatFloat(x, 'f', places, 64)
}

// significant formats x with at least two significant digits, and at most four decimal places.
func significant(x float64) string {
	if x == 0 {
		return "0"
	}
	return decimal(x, min(max(1-int(math.Floor(math.Log10(x*1.005))), 0), 4))
}
