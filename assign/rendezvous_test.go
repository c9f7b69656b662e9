package assign_test

import (
	"fmt"
	"math"
	"testing"

	"github.com/groupkit/groupkit/assign"
)

func manyMembers(members, partitions int) assign.Group {
	g := assign.Group{Topics: []assign.Topic{{Name: "t", Partitions: int32(partitions)}}}
	for m := range members {
		g.Members = append(g.Members, assign.Member{ID: fmt.Sprintf("m%03d", m), Topics: []string{"t"}})
	}
	return g
}

func TestRendezvousRespectsBound(t *testing.T) {
	for _, bound := range []float64{1, 1.1, 1.25, 2} {
		g := manyMembers(13, 1000)
		g.Members[4].Capacity = 3
		plan := mustAssign(t, assign.Rendezvous{Bound: bound}, g)
		for id := range plan.Assignment {
			share := 1000.0 / 15
			if id == "m004" {
				share *= 3
			}
			if n, most := plan.Assignment.Count(id), int(math.Ceil(bound*share-1e-6)); n > most {
				t.Errorf("bound %v: %s has %d partitions, want at most %d", bound, id, n, most)
			}
		}
	}
	if _, err := (assign.Rendezvous{Bound: 0.9}).Assign(manyMembers(1, 1)); err == nil {
		t.Error("Assign accepted a bound below 1, want an error")
	}
}

// When a member leaves, other members' partitions move only because of the bound.
func TestRendezvousMovesLittle(t *testing.T) {
	for _, test := range []struct{ bound, most float64 }{{100, 0}, {2, 0}, {1.25, 0.5}} {
		g := manyMembers(20, 2000)
		before := mustAssign(t, assign.Rendezvous{Bound: test.bound}, g)
		gone := g.Members[7].ID
		g.Members = append(g.Members[:7:7], g.Members[8:]...)
		after := mustAssign(t, assign.Rendezvous{Bound: test.bound}, g)
		others := 0
		for _, move := range assign.Diff(before.Assignment, after.Assignment) {
			if move.From != gone {
				others++
			}
		}
		if had := before.Assignment.Count(gone); float64(others) > test.most*float64(had) {
			t.Errorf("bound %v: %d partitions of remaining members moved, want at most %v × %d", test.bound, others, test.most, had)
		}
	}
}

func TestRendezvousHashesInstanceID(t *testing.T) {
	g := manyMembers(5, 50)
	for m := range g.Members {
		g.Members[m].Instance = fmt.Sprintf("i%d", m)
	}
	before := mustAssign(t, assign.Rendezvous{}, g)
	g.Members[2].ID = "restarted"
	after := mustAssign(t, assign.Rendezvous{}, g)
	if got, want := fmt.Sprint(after.Assignment["restarted"]), fmt.Sprint(before.Assignment["m002"]); got != want {
		t.Errorf("after a restart: got %s, want %s", got, want)
	}
}
