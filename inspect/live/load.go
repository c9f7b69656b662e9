package live

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/median"
)

// percent scales the weights, which AutoBalance expresses as fractions of a typical member.
const percent = 100

// load implements [Options.WeighLoad].
func (r *reader) load(ctx context.Context, g *Group) {
	name := g.Seen.Group
	if g.Seen.Type != nil && *g.Seen.Type != "classic" {
		return // AutoBalance needs a group leader
	}
	// The reports are in the commits, so do not wait long for a partition leader.
	once, cancel := share(ctx, 1.0/3)
	defer cancel()
	answer, err := r.in.DescribeGroups(once, inspect.GroupDetails{Lag: true}, name)
	if i := slices.IndexFunc(answer.Errors, func(p inspect.Problem) bool { return p.Target == name }); i >= 0 {
		err = answer.Errors[i]
	}
	if err != nil {
		r.warn(CodeNotPlannable, name, "cannot tell whether the group %q reports load, so all partitions have equal weight: %v", name, err)
	} else if len(answer.Data) > 0 && answer.Data[0].Lag != nil {
		r.applyLoad(g, answer.Data[0])
	}
}

// applyLoad weights g by the load in a description of the group.
func (r *reader) applyLoad(g *Group, described inspect.Group) {
	capacities := map[string]float64{}
	for _, m := range described.Members {
		if m.Load != nil && m.Load.Capacity != nil {
			capacities[m.ID] = *m.Load.Capacity
		}
	}
	typical := median.Upper(slices.Collect(maps.Values(capacities)), 1)

	var all []float64
	weights := weigh(described.Lag.Partitions, func(p *inspect.PartitionLag) (float64, bool) {
		if p.Load == nil {
			return 0, p.Start != nil && p.End != nil && *p.Start == *p.End // an empty partition is idle
		}
		all = append(all, percent*p.Load.Demand/typical)
		return all[len(all)-1], true
	})
	if len(all) == 0 {
		return
	}
	overall := median.Upper(slices.Clone(all), 0)
	fill(g.Problem, weights, func(topic string, unknown []int32) float64 {
		r.warn(CodeNotPlannable, topic, "no load is reported for %d partitions of the topic %q, such as %d; they get the median weight", len(unknown), topic, unknown[0])
		return median.Upper(slices.Collect(maps.Values(weights[topic])), overall)
	})
	if dropIfZero(g.Problem) {
		r.warn(CodeNotPlannable, g.Seen.Group, "the group %q is idle, so all partitions have equal weight", g.Seen.Group)
		return
	}

	if slices.ContainsFunc(described.Members, func(m inspect.Member) bool { return m.Load != nil && m.Load.Inherited > 0 }) {
		r.warn(CodeNotPlannable, g.Seen.Group, "some partitions of the group %q have just moved, and still have the cost that their last owner measured; plan again in two minutes", g.Seen.Group)
	}
	g.Unit = "% of a member's capacity"
	if len(capacities) == 0 {
		g.Unit = "% of one busy handler"
	}
	var declared []float64
	for _, m := range g.Problem.Members {
		declared = append(declared, m.EffectiveCapacity())
	}
	usual := median.Upper(slices.Clone(declared), 1)
	for i := range g.Problem.Members { // both kinds of capacity are relative to a typical member
		m := &g.Problem.Members[i]
		if capacity, known := capacities[m.ID]; known {
			m.Capacity = capacity / typical
		} else if m.Capacity != 0 || usual != 1 {
			m.Capacity = min(max(declared[i]/usual, 1e-6), 1e6)
		}
		m.MaxWeight = min(m.MaxWeight, math.MaxFloat64/(2*percent)) * percent
	}
}
