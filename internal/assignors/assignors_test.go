package assignors

import (
	"reflect"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
)

type embedding struct{ assign.Failover }

func (e embedding) Unwrap() assign.Assignor { return e.Failover }

func TestIgnoresKnowsOnlyBuiltInAssignors(t *testing.T) {
	all := []Input{Weights, Capacity, Caps, Racks}
	for _, c := range []struct {
		assignor assign.Assignor
		uses     []Input
	}{
		{assign.CooperativeSticky(), nil},
		{assign.RoundRobin(), nil},
		{&assign.Failover{}, nil},
		{assign.Range(), []Input{Racks}},
		{RackSticky{}, []Input{Racks}},
		{assign.Rendezvous{}, []Input{Capacity}},
		{assign.Balanced{}, []Input{Weights, Capacity, Caps}},
		{&assign.Balanced{RacksFirst: true}, all},
		{assign.New("range", assign.Range().Assign), all},
		{embedding{}, all},
	} {
		for _, a := range []assign.Assignor{c.assignor, assign.Partial(assign.LimitMoves(c.assignor, 1))} {
			got := slices.DeleteFunc(slices.Clone(all), func(input Input) bool { return Ignores(a, input) })
			if !slices.Equal(got, c.uses) {
				t.Errorf("got the inputs %v for %T %s, want %v", got, a, a.Name(), c.uses)
			}
		}
	}
}

func TestRackStickyAddsOnlyLocality(t *testing.T) {
	g := assign.Group{
		Members: []assign.Member{{ID: "a", Topics: []string{"t"}, MaxPartitions: 1, MaxWeight: 1}, {ID: "b", Topics: []string{"t"}, Capacity: 9}},
		Topics:  []assign.Topic{{Name: "t", Partitions: 4, Weights: []float64{9, 1, 1, 1}, Racks: [][]string{{"b"}, {"b"}, {"a"}, {"a"}}}},
	}
	sticky, _ := assign.CooperativeSticky().Assign(g)
	if got, err := (RackSticky{}).Assign(g); err != nil || !reflect.DeepEqual(got, sticky) {
		t.Errorf("got %v and the error %v without racks, want %v", got, err, sticky)
	}
	for i, m := range g.Members {
		g.Members[i].Rack = m.ID
		g.Members[i].Owned = sticky.Assignment[m.ID]
	}
	if got, err := (RackSticky{}).Assign(g); err != nil || assign.Measure(g, got).RackLocal != 4 {
		t.Errorf("got %v and the error %v, want all partitions local", got, err)
	}
}
