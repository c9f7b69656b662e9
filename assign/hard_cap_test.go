package assign_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/assign/assigntest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// newHardCap returns the assignor that docs/library/assignors.md tells users to copy.
func newHardCap() assign.Assignor {
	capped := assign.Partial(assign.New("capped", func(g assign.Group) (assign.Plan, error) {
		balanced, err := assign.Balanced{}.Assign(g)
		if err != nil {
			return assign.Plan{}, err
		}
		owners := g.Ownership().Owners()
		plan := assign.NewPlan(g)
		fill := func(m assign.Member, withOwned bool) {
			for _, tp := range balanced.Assignment[m.ID] {
				for _, partition := range tp.Partitions {
					owned := owners[tp.Topic][partition] == m.ID
					hasRoom := m.MaxPartitions == 0 || plan.Assignment.Count(m.ID) < int(m.MaxPartitions)
					if owned == withOwned && hasRoom {
						plan.Give(m.ID, tp.Topic, partition)
					}
				}
			}
		}
		for _, m := range g.Members {
			fill(m, true) // first the partitions that the member already owns
			fill(m, false)
		}
		return plan, nil
	}))
	return capped
}

func TestHardCapKeepsTheContract(t *testing.T) {
	slowtest.SkipIfShort(t)
	assigntest.Check(t, newHardCap(), assigntest.EachMember(func(r *rand.Rand, m *assign.Member) { m.MaxPartitions = r.Int32N(5) }))
}

func TestHardCapFillsEachNewMemberAndMovesNothing(t *testing.T) {
	g := assign.Group{Topics: []assign.Topic{{Name: "orders", Partitions: 12}}}
	for id := 4; id > 0; id-- {
		g.Members = append(g.Members, assign.Member{ID: fmt.Sprint(id), Topics: []string{"orders"}, MaxPartitions: 3})
		plan, err := newHardCap().Assign(g)
		if err != nil {
			t.Fatal(err)
		}
		for partition, want := range g.Ownership().Owners()["orders"] {
			if got, _ := plan.Owner("orders", partition); got != want {
				t.Errorf("%d members: partition %d went to %q, want it to stay with %q", len(g.Members), partition, got, want)
			}
		}
		for i, m := range g.Members {
			if got := plan.Assignment.Count(m.ID); got != 3 {
				t.Errorf("%d members: member %s got %d partitions, want 3", len(g.Members), m.ID, got)
			}
			g.Members[i].Owned = plan.Assignment[m.ID]
		}
	}
}
