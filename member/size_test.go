package member

import (
	"fmt"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/growthtest"
)

// The leader of up to 200 members with 5,000 partitions of ten topics plans as a tenth of them joins, and
// then completes that plan.
func TestTenTimesTheMembersTakeTheLeaderTenTimesTheWork(t *testing.T) {
	growthtest.TenTimes(t, 20, 20, func(t *testing.T, members int, work *growthtest.Work) {
		protocol := Protocol{Assignor: assign.CooperativeSticky()}
		empty := &largeRound{protocol: protocol, counts: map[string]int32{}}
		for n := range 10 {
			empty.names = append(empty.names, fmt.Sprint("topic-", n))
			empty.counts[empty.names[n]] = int32(5 * members / 2)
		}
		var all, old []string
		for n := range members {
			all = append(all, fmt.Sprintf("member-%03d", n))
			if n%10 > 0 {
				old = append(old, all[n])
			}
		}
		events := 0
		hooks, err := NewHooks(HooksConfig{Protocols: []Protocol{protocol}, OnEvent: func(e Event) {
			events++
			if e.Kind == EventFallback {
				t.Error(e.Err)
			}
		}})
		if err != nil {
			t.Fatal(err)
		}
		bal := &balancer{hooks: hooks, protocol: protocol, first: true}
		before, joined := empty.with(old, empty.spread(old)), empty.with(all, empty.spread(old))
		work.During(func() {
			hooks.adopted = before.play(t, bal).(*round)
			hooks.adopted = joined.play(t, bal).(*round)
			if len(hooks.adopted.sent.Withheld) == 0 {
				t.Error("nothing moves")
			}
			last := empty.with(all, hooks.adopted.sent.Assignment).play(t, bal).(*round)
			bytes := 0
			for _, one := range encodeAssignment(all, last.sent.Assignment, nil) {
				bytes += len(one.MemberAssignment)
			}
			work.Add("bytes of the plan", bytes)
			work.Add("events", events)
		})
	})
}
