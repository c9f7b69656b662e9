package simulate

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/member"
)

// await waits until cond is true, and fails the scenario after an hour. cond also returns the current state, for
// the failure message.
func await(t *T, what string, cond func() (ok bool, seen string)) {
	t.Helper()
	for deadline := time.Now().Add(time.Hour); ; time.Sleep(20 * time.Millisecond) {
		ok, seen := cond()
		if ok {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("timed out after an hour waiting until %s; last state: %s", what, seen)
		}
	}
}

// owned returns the partitions of "t" that were last assigned to a client with hooks.
func owned(k *Hooked) []int32 {
	given := k.Events(member.EventAssigned)
	if len(given) == 0 {
		return nil
	}
	for _, tp := range given[len(given)-1].Assigned {
		if tp.Topic == "t" {
			return tp.Partitions
		}
	}
	return nil
}

// awaitShare waits until each partition of "t" has exactly one owner, and each member owns at least one.
func awaitShare(t *T, c *Cluster, members ...*Hooked) {
	t.Helper()
	partitions := len(c.PartitionInfos("t"))
	await(t, fmt.Sprintf("%d members share %d partitions", len(members), partitions), func() (bool, string) {
		var all []int32
		idle := false
		for _, k := range members {
			all = append(all, owned(k)...)
			idle = idle || len(owned(k)) == 0
		}
		slices.Sort(all)
		return !idle && len(all) == partitions && len(slices.Compact(slices.Clone(all))) == partitions, fmt.Sprint(all)
	})
}

// awaitLeader waits until exactly one of the members leads, and returns it.
func awaitLeader(t *T, members ...*Hooked) (leader *Hooked) {
	t.Helper()
	await(t, "one member leads", func() (bool, string) {
		leaders, states := 0, ""
		for _, k := range members {
			if k.Leading() {
				leader = k
				leaders++
			}
			states += string(k.State()) + " "
		}
		return leaders == 1, states
	})
	return leader
}

// lastOf returns the last event of a kind, or a zero event if there is none.
func lastOf(k interface {
	Events(...member.EventKind) []member.Event
}, kind member.EventKind) member.Event {
	events := k.Events(kind)
	if len(events) == 0 {
		return member.Event{}
	}
	return events[len(events)-1]
}

// idOf returns the member ID that the coordinator assigned.
func idOf(k *Hooked) string {
	id, _ := k.Client.GroupMetadata()
	return id
}
