package events

import (
	"strings"
	"testing"

	"github.com/groupkit/groupkit/assign"
)

func TestPartitionsAreLoggedAsRanges(t *testing.T) {
	odd := func(n int) (numbers []int32) {
		for i := range n {
			numbers = append(numbers, int32(2*i+1))
		}
		return numbers
	}
	long := formatPartitions([]assign.TopicPartitions{{Topic: "a", Partitions: odd(60)}, {Topic: "b", Partitions: odd(60)}, {Topic: "c", Partitions: odd(7)}})
	if want := " and 27 more"; !strings.HasSuffix(long, ",79]"+want) || strings.Count(long, ",") != 98 {
		t.Errorf("got %s, want 100 ranges%s", long, want)
	}
	for want, assigned := range map[string][]assign.TopicPartitions{
		"none":                 {},
		"t[0]":                 {{Topic: "t", Partitions: []int32{0}}},
		"a[0-2,4,6-7] b[1000]": {{Topic: "a", Partitions: []int32{0, 1, 2, 4, 6, 7}}, {Topic: "b", Partitions: []int32{1000}}},
	} {
		if got := formatPartitions(assigned); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
