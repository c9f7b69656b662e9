package assign_test

import (
	"fmt"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/growthtest"
)

// Runs each assignor with up to 200 members and 5,000 partitions: from scratch, when settled, and
// after replacing a tenth of the members.
func TestTenTimesTheMembersTakeTenTimesTheWork(t *testing.T) {
	for _, assignor := range []assign.Assignor{
		assign.Range(), assign.RoundRobin(), assign.CooperativeSticky(), assign.Balanced{},
	} {
		t.Run(assignor.Name(), func(t *testing.T) {
			growthtest.TenTimes(t, 20, 20, func(t *testing.T, members int, work *growthtest.Work) {
				g := assign.Group{}
				var topics []string
				for n := range 10 {
					topic := assign.Topic{Name: fmt.Sprint("topic-", n), Partitions: int32(5 * members / 2)}
					for p := range topic.Partitions {
						topic.Weights = append(topic.Weights, float64(1+p%7))
					}
					g.Topics, topics = append(g.Topics, topic), append(topics, topic.Name)
				}
				for n := range members {
					g.Members = append(g.Members, assign.Member{ID: fmt.Sprintf("member-%03d", n), Topics: topics})
				}
				work.During(func() {
					before := mustAssign(t, assignor, g)
					g = owning(g, before)
					mustAssign(t, assignor, g)
					for n := range members / 10 {
						g.Members[n*10].ID, g.Members[n*10].Owned = fmt.Sprint("new-", n), nil
					}
					after := mustAssign(t, assignor, g)
					assign.Measure(g, after)
					assign.Diff(before.Assignment, after.Assignment)
					assign.Withhold(g, after)
					if err := assign.Validate(g, after); err != nil {
						t.Error(err)
					}
				})
			})
		})
	}
}
