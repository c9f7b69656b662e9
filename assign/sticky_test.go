package assign_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

// TestStickyMatchesFranzGo shows that spreading topics costs no moves.
func TestStickySpreadsEachTopicInANewGroup(t *testing.T) {
	for r := range randomtest.Cases(t, 200) {
		var sizes []int32
		for range 2 + r.IntN(6) {
			sizes = append(sizes, int32(1+r.IntN(40)))
		}
		g := groupOfTopics(2+r.IntN(12), sizes...)
		if chance(r, 2) { // subscriptions differ
			g.Topics = append(g.Topics, assign.Topic{Name: "other", Partitions: 3})
			g.Members = append(g.Members, assign.Member{ID: "other", Topics: []string{"other"}})
		}
		if got := assign.Measure(g, mustAssign(t, assign.CooperativeSticky(), g)).TopicSpread; got > 1 {
			t.Fatalf("got a topic whose counts differ by %d, want at most 1\n%s", got, toJSON(g))
		}
	}
}

// The fewest moves do not always allow a difference of one.
func TestStickyKeepsTopicsSpreadAsMembersChange(t *testing.T) {
	for _, sizes := range [][]int32{{12, 24}, {24, 12}, {6, 120}, {30, 30, 30}, {1, 7, 16, 50, 3}, slices.Repeat([]int32{10}, 20)} {
		all := groupOfTopics(24, sizes...)
		g := assign.Group{Topics: all.Topics}
		// Scale up, replace every member, and scale down.
		for step, change := range slices.Concat([]int{1, 1, 4, 1, 5}, slices.Repeat([]int{1, -1}, 12), []int{-1, -5, -2, -1}) {
			if change > 0 {
				g.Members, all.Members = append(g.Members, all.Members[:change]...), all.Members[change:]
			} else {
				g.Members = g.Members[-change:]
			}
			plan := mustAssign(t, assign.CooperativeSticky(), g)
			if got := assign.Measure(g, plan).TopicSpread; got > 2 {
				t.Fatalf("topics %v, step %d: got a topic whose counts differ by %d, want at most 2\n%v", sizes, step, got, plan.Assignment)
			}
			g = owning(g, plan)
		}
	}
}

func TestStickySpreadsATopicThatOnlySomeMembersRead(t *testing.T) {
	g := groupOfTopics(6, 18, 18)
	g.Members[5].Topics = g.Members[5].Topics[:1]
	plan := mustAssign(t, assign.CooperativeSticky(), g)
	for _, m := range g.Members[:5] {
		for _, tp := range plan.Assignment[m.ID] {
			if len(tp.Partitions) > 4 {
				t.Errorf("%s got %d partitions of %s, want at most 4", m.ID, len(tp.Partitions), tp.Topic)
			}
		}
	}
}

// groupOfTopics returns a new group whose members all subscribe to topics of the given sizes.
func groupOfTopics(members int, sizes ...int32) assign.Group {
	var g assign.Group
	var names []string
	for n, size := range sizes {
		g.Topics = append(g.Topics, assign.Topic{Name: topicName(n), Partitions: size})
		names = append(names, topicName(n))
	}
	for n := range members {
		g.Members = append(g.Members, assign.Member{ID: fmt.Sprintf("m%02d", n), Topics: names})
	}
	return g
}
