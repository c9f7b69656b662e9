package simulate

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/groupkit/groupkit/member"
)

// pod is a member that holds the places of others, and is known again by its label.
func pod(c *Cluster, name string, holds time.Duration) *Hooked {
	return c.Host("pod " + name).Hook(member.HooksConfig{
		Hold:   member.Hold{For: holds, Label: "pod"},
		Traits: member.Traits{Labels: map[string]string{"pod": name}},
	})
}

// With Hold the other members of a group do not notice a rolling restart of their peers.
func TestAMemberThatRestartsFindsItsPlaceHeld(t *testing.T) {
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
			t.Errorf("the plan without the member moves %d partitions, and withholds %v; it had %v", gone.Stats.MovedPartitions, gone.Plan.Withheld, ones)
		}
		one = pod(c, "1", 10*time.Minute)
		await(t, "the member has what it had", func() (bool, string) {
			return slices.Equal(owned(one), ones), fmt.Sprint(owned(one), ones)
		})
		if !slices.Equal(owned(leader), leaders) || !slices.Equal(owned(two), twos) {
			t.Errorf("the others have %v and %v, and had %v and %v", owned(leader), owned(two), leaders, twos)
		}
		if back := lastOf(leader, member.EventPlanned); len(back.Plan.Withheld) != 0 {
			t.Errorf("partitions are withheld after the member is back: %v", back.Plan.Withheld)
		}
	})
}

// The leader calls a round by itself when nobody has come back.
func TestAPlaceThatNobodyComesBackToIsGivenAway(t *testing.T) {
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
			t.Errorf("the place was held for %s only", held)
		}
		if why := lastOf(leader, member.EventPlanned).Reason; why != "forced: the hold on a departed member's partitions expired" {
			t.Errorf("the round happened because of %q", why)
		}
	})
}
