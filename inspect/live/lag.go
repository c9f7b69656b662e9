package live

import (
	"context"
	"maps"
	"slices"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/median"
)

// lag weights each partition by the group's lag in records, counted from the
// log start if nothing is committed. A partition with unknown lag gets its
// topic's median.
func (r *reader) lag(ctx context.Context, g *Group) bool {
	answer, err := r.in.DescribeGroups(ctx, inspect.GroupDetails{Lag: true}, g.Seen.Group)
	if err != nil || len(answer.Data) == 0 || answer.Data[0].Lag == nil {
		r.errors = append(r.errors, answer.Errors...)
		return false
	}
	rows := answer.Data[0].Lag.Partitions
	for _, p := range answer.Errors {
		// Without the committed offsets, no lag is known.
		if p.Target == g.Seen.Group {
			r.errors = append(r.errors, p)
			return false
		}
	}
	weights := weigh(rows, toConsume)
	if len(weights) == 0 && len(answer.Errors) > 0 {
		r.errors = append(r.errors, answer.Errors...)
		return false
	}
	fill(g.Problem, weights, func(topic string, unknown []int32) float64 {
		r.warn(inspect.CodeNoLeader, topic, "the lag is unknown in %d partitions of the topic %q, such as %d, which has no leader or was not reported by the brokers; they are weighted with the topic's median", len(unknown), topic, unknown[0])
		return median.Upper(slices.Collect(maps.Values(weights[topic])), 1)
	})
	if dropIfZero(g.Problem) {
		r.warn(CodeNotPlannable, g.Seen.Group, "the group %q has no lag, so all partitions have equal weight", g.Seen.Group)
	} else {
		g.Unit = "records of lag"
	}
	return true
}

// toConsume returns the number of unconsumed records in a partition, if known.
func toConsume(p *inspect.PartitionLag) (float64, bool) {
	switch {
	case p.Lag != nil:
		return float64(*p.Lag), true
	case p.Uncommitted && p.Start != nil && p.End != nil:
		return float64(*p.End - *p.Start), true
	}
	return 0, false
}
