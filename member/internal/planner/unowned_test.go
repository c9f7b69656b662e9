package planner

import (
	"fmt"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
)

func TestRequireCallsAPartitionUnownedOnlyOnceItIsRevoked(t *testing.T) {
	l := newRequiringLeader(t, Config{})
	l.rebalance(2, l.member("me", 0, 1))
	if got := l.adopted.Unowned(); len(got) > 0 {
		t.Errorf("got %v while its owner may still commit, want none", got)
	}
	l.rebalance(2, l.member("me", 1))
	if got, want := l.adopted.Unowned(), []kgox.TopicPartition{kgox.TP("t", 0)}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestRequireAnnouncesTooManyStrandedTopicsAsAll(t *testing.T) {
	for _, c := range []struct {
		topics, members int
		first           string
	}{{20, 10, "t-g-retry-0"}, {200, 10, "*"}, {20, 1000, "*"}} {
		r := New(Config{}).Begin(Input{Protocol: cooperative(assign.Require("sizes", firstOnLarge)), Announce: func() bool { return true }})
		r.target.Assignment = assign.Assignment{"me": {{Topic: "t", Partitions: []int32{0}}}}
		for i := range c.topics {
			r.group.Topics = append(r.group.Topics, assign.Topic{Name: fmt.Sprint("t-g-retry-", i), Partitions: 1, Source: "t"})
		}
		if got := r.announcement(c.members).Stranded; got[0] != c.first {
			t.Errorf("%d topics and %d members: got %q, want it to begin with %q", c.topics, c.members, got, c.first)
		}
	}
}
