package planner

import (
	"fmt"
	"testing"

	"github.com/groupkit/groupkit/assign"
)

func TestOmittedRetriesGoToTheOwnersOfTheSource(t *testing.T) {
	retries := func(partitions ...int32) []assign.TopicPartitions {
		return []assign.TopicPartitions{{Topic: "retry", Partitions: partitions}}
	}
	for name, c := range map[string]struct {
		edit func(a *assign.Member, plan *assign.Plan)
		want string
	}{
		"evenly":             {func(*assign.Member, *assign.Plan) {}, "map[0:a 1:b]"},
		"sticky":             {func(a *assign.Member, _ *assign.Plan) { a.Owned = retries(1) }, "map[0:b 1:a]"},
		"full":               {func(a *assign.Member, _ *assign.Plan) { a.MaxPartitions = 1 }, "map[0:b 1:b]"},
		"draining":           {func(a *assign.Member, _ *assign.Plan) { a.Draining = true }, "map[0:b 1:b]"},
		"refused":            {func(a *assign.Member, _ *assign.Plan) { a.Refused = retries(0) }, "map[0:b 1:a]"},
		"unsubscribed":       {func(a *assign.Member, _ *assign.Plan) { a.Topics = []string{"t"} }, "map[0:b 1:b]"},
		"placed by the user": {func(_ *assign.Member, plan *assign.Plan) { plan.Give("c", "retry", 0) }, "map[0:c]"},
		"source omitted too": {func(_ *assign.Member, plan *assign.Plan) { clear(plan.Assignment) }, "map[]"},
	} {
		both := []string{"retry", "t"}
		g := assign.Group{
			Members: []assign.Member{{ID: "a", Topics: both}, {ID: "b", Topics: both}, {ID: "c", Topics: both}},
			Topics:  []assign.Topic{{Name: "retry", Partitions: 2, Source: "t"}, {Name: "t", Partitions: 3}},
		}
		plan := assign.Plan{Assignment: assign.Assignment{"a": inT(0), "b": inT(1)}, Partial: true}
		c.edit(&g.Members[0], &plan)
		plan, err := addOmittedRetries(assign.NewReview(g), g, plan)
		if got := fmt.Sprint(plan.Assignment.Owners()["retry"]); got != c.want || err != nil || len(plan.Unmet) > 0 {
			t.Errorf("%s: got the owners %s, the error %v and the unmet constraints %v, want only %s", name, got, err, plan.Unmet, c.want)
		}
	}
}
