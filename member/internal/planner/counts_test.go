package planner

import (
	"maps"
	"math"
	"testing"
	"time"

	"github.com/groupkit/groupkit/assign"
)

func TestTopicCount(t *testing.T) {
	const failed = -1
	type step struct {
		times                    int
		expected, reported, want int32
		confirmed                bool
	}
	for name, steps := range map[string][]step{
		"grown":               {{1, 4, 6, 6, true}},
		"no response":         {{100, 6, failed, 6, false}},
		"stale after current": {{1, 4, 6, 6, true}, {1, 4, 4, 6, false}, {1, 4, 6, 6, true}},
		"one stale broker":    {{5, 6, 4, 6, false}, {1, 6, 6, 6, true}, {5, 6, 4, 6, false}},
		"outage between":      {{1, 6, 4, 6, false}, {100, 6, failed, 6, false}, {1, 6, 4, 6, false}},
		"recreated smaller":   {{5, 6, 2, 6, false}, {100, 6, 2, 2, true}, {1, 6, failed, 2, false}},
		"recreated and grown": {{5, 6, 2, 6, false}, {1, 6, 2, 2, true}, {1, 6, 4, 4, true}, {1, 6, 2, 4, false}},
		"deleted":             {{5, 6, 0, 6, false}, {1, 6, 0, 0, true}},
	} {
		var count topicCount
		now := time.Now()
		for i, s := range steps {
			for range s.times {
				now = now.Add(recheckInterval)
				count = count.next(s.expected, s.reported, s.reported != failed, now)
				if count.count != s.want || count.confirmed != s.confirmed {
					t.Fatalf("%s, step %d: got count %d, confirmed %v; want %d, %v", name, i, count.count, count.confirmed, s.want, s.confirmed)
				}
			}
		}
	}
}

func TestExpectedCountsBoundClaims(t *testing.T) {
	got := expectedCounts(map[string]struct{}{"t": {}, "u": {}}, map[string]int32{"t": 4, "u": 4}, []assign.Member{
		{Owned: []assign.TopicPartitions{{Topic: "t", Partitions: []int32{-1, 0, 5}}, {Topic: "unsubscribed", Partitions: []int32{0}}}},
		{Owned: []assign.TopicPartitions{{Topic: "u", Partitions: []int32{1_000_000, math.MaxInt32}}}},
	})
	if want := map[string]int32{"t": 6, "u": 4}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
