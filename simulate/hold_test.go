package simulate

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/groupkit/groupkit/member"
)

// pod starts a member that holds the partitions of departed members, and is identified by its label.
func pod(c *Cluster, name string, holds time.Duration) *Hooked {
	return c.Host("pod " + name).Hook(member.HooksConfig{
		Hold:   member.Hold{For: holds, Label: "pod"},
		Traits: member.Traits{Labels: map[string]string{"pod": name}},
	})
}

// With Hold the other members of a group do not notice a rolling restart of their peers.
func TestHoldKeepsThePartitionsOfARestartingMember(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 6}}, func(t *T, c *Cluster) {
		leader := pod(c, "0", 10*time.Minute)
		awaitLeader(t, leader)
		one, two := pod(c, "1", 10*time.Minute), pod(c, "2", 10*time.Minute)
		awaitShare(t, c, leader, one, two)
		time.Sleep(time.Minute)
		leaders, ones, twos := owned(leader), owned(one), owned(two)

		one.Close()
		one.Client.Close()
		time.Sleep(time.Minute)
		if gone := lastOf(leader, member.EventPlanned); gone.Stats.MovedPartitions != 0 || len(gone.Plan.Withheld) != len(ones) {
			t.Errorf("the assignment without the member moves %d partitions and withholds %v, want 0 and %v", gone.Stats.MovedPartitions, gone.Plan.Withheld, ones)
		}
		one = pod(c, "1", 10*time.Minute)
		await(t, "the member has its former partitions", func() (bool, string) {
			return slices.Equal(owned(one), ones), fmt.Sprint(owned(one), ones)
		})
		if !slices.Equal(owned(leader), leaders) || !slices.Equal(owned(two), twos) {
			t.Errorf("the other members have %v and %v, want %v and %v", owned(leader), owned(two), leaders, twos)
		}
		if back := lastOf(leader, member.EventPlanned); len(back.Plan.Withheld) != 0 {
			t.Errorf("%v are withheld after the member returned, want none", back.Plan.Withheld)
		}
	})
}

// The leader triggers a rebalance if the member does not return.
func TestHeldPartitionsAreReassignedWhenTheHoldExpires(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		leader := pod(c, "0", time.Minute)
		awaitLeader(t, leader)
		other := pod(c, "1", time.Minute)
		awaitShare(t, c, leader, other)
		other.Close()
		other.Client.Close()
		left := time.Now()
		awaitShare(t, c, leader)
		if held := time.Since(left); held < time.Minute {
			t.Errorf("the partitions were held for %s, want at least a minute", held)
		}
		if why := lastOf(leader, member.EventPlanned).Reason; why != "forced: the hold on a departed member's partitions expired" {
			t.Errorf("got the rebalance reason %q, want the expired hold", why)
		}
	})
}
