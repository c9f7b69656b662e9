package groupmeta

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

func TestSubsetAgreesWithContains(t *testing.T) {
	random := func(r *rand.Rand) (list []assign.TopicPartitions) {
		for range r.IntN(5) {
			tp := assign.TopicPartitions{Topic: []string{"a", "b", "c"}[r.IntN(3)]}
			for range r.IntN(4) {
				tp.Partitions = append(tp.Partitions, r.Int32N(6))
			}
			list = append(list, tp)
		}
		return list
	}
	results := make(map[bool]int)
	for r := range randomtest.Cases(t, 2000) {
		some, all := random(r), random(r)
		if r.IntN(2) == 0 {
			all = append(all, some...)
		}
		want := len(Without(some, func(topic string, n int32) bool { return Contains(all, topic, n) })) == 0

		owned := assign.Assignment{"m": some}.Clone()
		owned.Sort()
		distinct := owned["m"]
		for i := range distinct {
			distinct[i].Partitions = slices.Compact(distinct[i].Partitions)
		}
		if got := Subset(distinct, Sorted(all)); got != want {
			t.Fatalf("Subset(%v, Sorted(%v)) = %t, want %t", distinct, all, got, want)
		}
		results[want]++
	}
	randomtest.Showed(t, "a subset", results[true], 200)
	randomtest.Showed(t, "a list that is no subset", results[false], 200)
}
