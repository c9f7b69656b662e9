package assign

import "testing"

// firstTwo assigns two of the partitions of "t", and sends data.
var firstTwo = New("first-two", func(g Group) (Plan, error) {
	plan := Plan{Data: map[string][]byte{"b": []byte("hi")}}
	plan.Give("a", "t", 0)
	plan.Give("b", "t", 1)
	return plan, nil
})

func ownedByA() Group {
	return Group{Topics: []Topic{{Name: "t", Partitions: 10}}, Members: []Member{
		{ID: "a", Topics: []string{"t"}, Owned: []TopicPartitions{{Topic: "t", Partitions: []int32{0, 1, 2}}}},
		{ID: "b", Topics: []string{"t"}},
	}}
}

func TestSettleKeepsAPartialPlanAndItsData(t *testing.T) {
	plan, rounds, err := Settle(ownedByA(), Partial(firstTwo), 0)
	if err != nil || rounds != 2 || Validate(ownedByA(), plan) != nil || string(plan.Data["b"]) != "hi" {
		t.Errorf("got %+v after %d rebalances and error %v, want a valid plan with its data after 2", plan, rounds, err)
	}
	if _, _, err := Settle(ownedByA(), firstTwo, 0); err == nil {
		t.Error("got no error without Partial, want an invalid plan")
	}
}

// Otherwise the bound exceeds every load, and ReplanOnLoad never sees an imbalance.
func TestTheLowerBoundOfAPartialPlanOmitsUnassignedPartitions(t *testing.T) {
	review := NewReview(ownedByA())
	plan, err := review.Assign(Partial(firstTwo))
	if err != nil {
		t.Fatal(err)
	}
	valid, _ := review.MeasureValid()
	for _, got := range []Stats{Measure(ownedByA(), plan), review.Measure(plan), valid} {
		if got.Partitions != 2 || got.MaxLoad != 1 || got.LowerBound != 1 {
			t.Errorf("got %+v, want 2 partitions, and a MaxLoad and LowerBound of 1", got)
		}
	}
}
