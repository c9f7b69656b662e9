package live

import (
	"fmt"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect"
)

func TestLoadBecomesWeightsAndCapacities(t *testing.T) {
	const unmeasured, empty = -1, -2
	for name, c := range map[string]struct {
		demands    []float64
		capacities []float64 // of the members a, b and c; 0 is no limit
		declared   float64   // by each member
		want       string
	}{
		"limits":     {[]float64{1, 2, 0}, []float64{2, 4, 0}, 0, `[25 50 0] "% of a member's capacity", capacities 0.5 1 0, 0 warnings`},
		"no limit":   {[]float64{1, 2, 0}, []float64{0, 0, 0}, 0, `[100 200 0] "% of one busy handler", capacities 0 0 0, 0 warnings`},
		"traits":     {[]float64{1, 1, 1}, []float64{2, 0, 0}, 8, `[50 50 50] "% of a member's capacity", capacities 1 1 1, 0 warnings`},
		"gaps":       {[]float64{1, empty, unmeasured}, []float64{1, 1, 1}, 0, `[100 0 100] "% of a member's capacity", capacities 1 1 1, 1 warnings`},
		"idle":       {[]float64{0, 0, 0}, []float64{2, 4, 0}, 0, `[] "", capacities 0 0 0, 1 warnings`},
		"no reports": {[]float64{unmeasured, empty, unmeasured}, []float64{0, 0, 0}, 0, `[] "", capacities 0 0 0, 0 warnings`},
	} {
		g := &Group{Problem: assign.Group{Topics: []assign.Topic{{Name: "t", Partitions: 3}}}}
		described := inspect.Group{Lag: &inspect.GroupLag{}}
		for i, id := range []string{"a", "b", "c"} {
			m, p := inspect.Member{ID: id, Load: &inspect.MemberLoad{}}, inspect.PartitionLag{Topic: "t", Partition: int32(i)}
			if c.capacities[i] > 0 {
				m.Load.Capacity = &c.capacities[i]
			}
			if c.demands[i] >= 0 {
				p.Load = &inspect.PartitionLoad{Demand: c.demands[i]}
			} else if c.demands[i] == empty {
				p.Start, p.End = new(int64(7)), new(int64(7))
			}
			described.Members, described.Lag.Partitions = append(described.Members, m), append(described.Lag.Partitions, p)
			g.Problem.Members = append(g.Problem.Members, assign.Member{ID: id, Capacity: c.declared})
		}
		r := new(reader)
		r.applyLoad(g, described)
		m := g.Problem.Members
		got := fmt.Sprintf("%v %q, capacities %v %v %v, %d warnings", g.Problem.Topics[0].Weights, g.Unit, m[0].Capacity, m[1].Capacity, m[2].Capacity, len(r.warnings))
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
